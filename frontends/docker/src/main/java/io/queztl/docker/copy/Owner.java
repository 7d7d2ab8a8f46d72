package io.queztl.docker.copy;

import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.guests.oci.Account;
import java.io.IOException;

/** The user and the group of a file, as unsigned numbers. */
record Owner(int user, int group) {
    static final Owner ROOT = new Owner(0, 0);

    /** The value of {@code --chown}. A number without a group is the group's number too. */
    static Owner ofChown(String text, BuildTree files) {
        try {
            return of(text.matches("[0-9]+") ? text + ":" + text : text, files);
        } catch (IOException e) {
            throw new DockerfileException(
                    "--chown: the stage has no user or group '%s' in /etc/passwd and /etc/group; add it first, or use numbers"
                            .formatted(DockerfileException.shown(text)));
        }
    }

    /** The value of {@code USER}; root if the stage does not have that user yet. */
    static Owner ofUser(String text, BuildTree files) {
        try {
            return text.isEmpty() ? ROOT : of(text, files);
        } catch (IOException e) {
            return ROOT;
        }
    }

    private static Owner of(String text, BuildTree files) throws IOException {
        Account account = Account.find(text, files::read);
        return new Owner(account.user(), account.group());
    }
}
