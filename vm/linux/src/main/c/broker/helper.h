/* Starts the helper: a short-lived JVM that is not confined (HelperMain.java). */
#ifndef HELPER_H
#define HELPER_H

#include "../protocol.h"

/* Notes the texts of Broker.describeHelper. */
long describe_helper(const char *texts, long bytes);

/* Replaces this process by the helper, with a job and its standard input and output; -1 for none. */
_Noreturn void become_helper(const char *job, int input, int output);

/* Has the helper translate the pages in a file, after the helpers of other brokers. */
long start_translator(int pages);

/* Has the helper check the text in a file, and make it the description at a path. Returns a socket with its output. */
long start_describer(const char *path, int text);

#endif
