# syntax=docker/dockerfile:1.4
FROM --platform=$BUILDPLATFORM python:3 AS pages
ARG TITLE
WORKDIR /out
COPY <<EOF index.html
<h1>${TITLE}</h1>
EOF
RUN <<EOF
#!/usr/bin/env python3
with open("index.html", "a") as page:
    print(*(n for n in range(2, 12) if all(n % d for d in range(2, n))), file=page)
EOF

FROM pages AS development
RUN <<EOF
echo 'The target does not need this stage.'
exit 1
EOF

FROM nginx:1 AS site
COPY <<'EOF' /etc/nginx/conf.d/default.conf
server {
    root /srv;
    try_files $uri /index.html;
}
EOF
COPY --from=pages /out /srv
