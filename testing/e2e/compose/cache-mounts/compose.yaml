# A compiled program whose objects stay in a cache mount between builds.
services:
  greeter:
    build:
      context: .
      secrets: [licence]
secrets:
  licence:
    file: licence.txt
