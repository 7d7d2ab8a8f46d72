package io.queztl.node;

import io.queztl.api.resource.ImageService;
import io.queztl.api.resource.ImageSummary;
import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.oci.ImagePush;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.registry.LayerProgress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The images of this host. */
final class LocalImages implements ImageService {
    private final Home home;

    LocalImages(Home home) {
        this.home = home;
    }

    private CacheFolder cache() {
        return CacheFolder.of(home);
    }

    private ImageStore store() {
        return store(line -> {});
    }

    private ImageStore store(Consumer<String> progress) {
        return new ImageStore(cache(), home, progress);
    }

    private static ImageSummary summary(ImageStore.Image image) {
        return new ImageSummary(image.reference(), image.digest(), image.bytes(), null);
    }

    @Override
    public List<ImageSummary> list() {
        ImageStore store = store();
        List<ImageSummary> all = new ArrayList<>();
        for (ImageStore.Image image : store.list()) {
            all.add(summary(image));
        }
        for (ImageStore.Damaged image : store.damaged()) {
            all.add(new ImageSummary(image.reference(), image.digest(), 0, image.reason()));
        }
        return all;
    }

    @Override
    public ImageSummary pull(ImageReference image, Consumer<String> progress) {
        return summary(store(progress).pull(image));
    }

    @Override
    public String push(ImageReference image, Consumer<String> progress) {
        return new ImagePush(cache(), home, progress)
                .push(stored(image), image, new LayerLines(progress))
                .digest();
    }

    @Override
    public void tag(ImageReference image, ImageReference name) {
        store().name(stored(image), name);
    }

    private ImageStore.Image stored(ImageReference reference) {
        for (ImageStore.Image each : store().list()) {
            if (each.reference().equals(reference.toString())) {
                return each;
            }
        }
        throw new CommandException(
                ErrorCode.BAD_IMAGE,
                "image %s is not in the cache; 'queztl image ls' lists the images."
                        .formatted(reference));
    }

    @Override
    public boolean remove(ImageReference image) {
        return store().remove(image);
    }

    @Override
    public @Nullable Debian debian() {
        DebianImage image = DebianImage.cached(cache());
        return image == null ? null : new Debian(image.release(), image.bytes());
    }

    @Override
    public Debian buildDebian(Consumer<String> progress) {
        DebianImage image = DebianImage.build(cache(), progress);
        return new Debian(image.release(), image.bytes());
    }

    @Override
    public boolean removeDebian() {
        return DebianImage.remove(cache());
    }

    /** Reports a line whenever the layer or its status changes. */
    private static final class LayerLines implements LayerProgress {
        private final Consumer<String> progress;
        private String last = "";

        LayerLines(Consumer<String> progress) {
            this.progress = progress;
        }

        @Override
        public void layer(String digest, String status, long done, long size) {
            if (last.equals(digest + status)) {
                return;
            }
            last = digest + status;
            String text = status.toLowerCase(Locale.ROOT) + " " + Digest.shown(digest);
            progress.accept(
                    size == 0
                            ? text
                            : String.format(
                                    Locale.ROOT, "%s, %.1f MiB", text, size / (double) (1 << 20)));
        }
    }
}
