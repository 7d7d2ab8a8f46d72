FROM python:3
WORKDIR /app
COPY app.py .
USER nobody
STOPSIGNAL SIGINT
HEALTHCHECK --interval=5s --start-period=2m CMD curl -fs http://localhost:5000/
CMD ["flask", "run", "--host=0.0.0.0"]
