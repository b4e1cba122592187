"""An identity provider: `/jwks` has the public key, `/token` gives a signed token for client credentials.

    provider.py PORT KEY

The client `stranger` gets a token for another audience, `forged` one with a wrong signature.
"""

import base64
import json
import subprocess
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

PORT, KEY = int(sys.argv[1]), sys.argv[2]


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*arguments, data=b""):
    return subprocess.run(["openssl", *arguments], input=data, capture_output=True, check=True).stdout


def keys():
    modulus = bytes.fromhex(openssl("rsa", "-in", KEY, "-noout", "-modulus").decode().strip().split("=")[1])
    return {"keys": [{"kty": "RSA", "kid": "one", "use": "sig", "alg": "RS256", "n": encode(modulus), "e": "AQAB"}]}


def token(client):
    now = int(time.time())
    claims = {"sub": "alice", "iss": "provider", "aud": "kafka", "iat": now, "exp": now + 3600}
    if client == "stranger":
        claims["aud"] = "another-service"
    text = ".".join(encode(json.dumps(part).encode()) for part in [{"alg": "RS256", "kid": "one"}, claims])
    signed = b"something else" if client == "forged" else text.encode()
    return {"access_token": text + "." + encode(openssl("dgst", "-sha256", "-sign", KEY, data=signed)), "token_type": "Bearer"}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.answer(keys())

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.answer(token(base64.b64decode(self.headers["Authorization"].split()[1]).decode().split(":")[0]))

    def answer(self, value):
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


ThreadingHTTPServer(("127.0.0.1", PORT), Handler).serve_forever()
