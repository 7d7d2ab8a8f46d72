FROM scratch
COPY busybox /bin/busybox
COPY capable /capable
COPY check /
RUN ["/bin/busybox", "--install", "-s", "/bin"]
RUN echo 'app:x:1000:1000::/:/bin/sh' >/etc/passwd && printf 'app:x:1000:\nmore:x:77:app\n' >/etc/group
RUN mkdir -p /opaque/sub /gone/deep && touch /opaque/low /gone/low && echo one >/first && ln /first /second
RUN rm -r /gone /opaque && mkdir /opaque && touch /opaque/up
RUN rm /second && echo two >/first && ln /first /second && ln /first /third
RUN truncate -s 16777216 /sparse && printf x >>/sparse && mkdir /sticky && chown 7:8 /sticky && chmod 3770 /sticky
RUN d=/long/$(printf %0200d 1) && mkdir -p $d && echo long >$d/$(printf %0255d 2) && echo name >'/å b'
RUN touch /owned && chown 1000 /owned
VOLUME /data/here
USER app
HEALTHCHECK CMD exit 1
STOPSIGNAL SIGQUIT
ONBUILD ENV BUILT=1
ENTRYPOINT ["/bin/sh"]
CMD ["/check"]
