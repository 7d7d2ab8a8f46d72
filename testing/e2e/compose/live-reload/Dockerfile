FROM python:3
WORKDIR /app
ENV PYTHONPATH=/app/vendor PYTHONDONTWRITEBYTECODE=1
RUN mkdir vendor && echo 'NAME = "the image"' >vendor/library.py
COPY . .
CMD ["flask", "--debug", "run", "--no-debugger", "--host=0.0.0.0"]
