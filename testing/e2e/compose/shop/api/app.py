import os
import socket

import flask
import redis

app = flask.Flask(__name__)
address = socket.gethostbyname(os.environ["REDIS_HOST"])
counter = redis.Redis(address)


@app.get("/")
def index():
    return f"{socket.gethostname()} counted visit {counter.incr('visits')} at {address}"
