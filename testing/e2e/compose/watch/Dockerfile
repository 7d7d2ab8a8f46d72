FROM nginx:1
COPY site.conf /etc/nginx/conf.d/default.conf
COPY --chown=www-data:www-data pages /srv
