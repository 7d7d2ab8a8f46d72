package io.queztl.e2e.docker;

/**
 * Where buildah 1.28 departs from Docker's Dockerfile reference. In a generated case with such a
 * construct, Queztl builds the Dockerfile as it is, and buildah builds one that spells out what the
 * reference says. The images must still be equal. {@code docs/reference/dockerfile.md} lists the
 * rules.
 */
enum BuildahDifference {
    /** "Environment replacement": the modifiers without a colon, and those with a pattern. */
    MODIFIERS,
    /** "FROM": Docker compares stage names in lower case. */
    STAGE_NAME_CASE,
    /** "Scope" of ARG: a stage inherits the arguments of the stage that it is based on. */
    INHERITED_ARG,
    /** The command line's reference, {@code --expose}: a range stands for each port in it. */
    PORT_RANGE,
    /** "WORKDIR": the same folder, but Docker stores its path without {@code ..}. */
    CLEAN_WORKDIR,
    /** "SHELL": it applies to the shell form of CMD and ENTRYPOINT too. */
    SHELL_FORM,
    /** "COPY --chown --chmod": the flags apply to all that is added, also from an archive. */
    ARCHIVE_FLAGS,
    /**
     * "COPY", "Source": permissions are preserved. buildah clears the set-user-ID bit, and no text
     * makes it keep it, so that bit is not compared in these cases.
     */
    SET_USER_ID,
}
