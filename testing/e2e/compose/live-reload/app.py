import flask
import library

app = flask.Flask(__name__)


@app.get("/")
def index():
    return f"Hello from {library.NAME}"
