const char *greeting = "Hello";
