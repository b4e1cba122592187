#!/usr/bin/env python3
"""Shows the stores of app.yaml: every second in a terminal, otherwise once."""

import argparse
import json
import ssl
import sys
import time
from datetime import datetime, timezone
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import HTTPSHandler, ProxyHandler, build_opener

ROWS = 10
BAR = 40
CLEAR = "\033[H\033[J"


def get(client, url, **parameters):
    with client.open(f"{url}?{urlencode(parameters)}", timeout=10) as answer:
        return json.load(answer)


def all_rows(client, url):
    page = get(client, url, limit=1000)
    yield from page["rows"]
    while "next" in page:
        page = get(client, url, limit=1000, after=page["next"])
        yield from page["rows"]


def printable(text):
    """Keys come from records: a control character in one must not reach the terminal."""
    return "".join(c if c.isprintable() else ascii(c)[1:-1] for c in text)


def chart(title, rows):
    most = max([1] + [value for _, value in rows])
    bars = [f"{value:>8} {'#' * (BAR * value // most):<{BAR}} {printable(label)}" for label, value in rows]
    return "\n".join([title] + bars)


def minute(row):
    return datetime.fromtimestamp(row["window"]["start"] / 1000, timezone.utc).strftime("%Y-%m-%dT%H:%M")


def dashboard(client, url):
    products = [(row["key"], row["value"]) for row in all_rows(client, f"{url}/stores/revenue/range")]
    products.sort(key=lambda product: (-product[1], product[0]))
    latest = get(client, f"{url}/stores/orders-per-minute/windows/all", order="desc", limit=ROWS)["rows"]
    minutes = [(minute(row), row["value"]) for row in reversed(latest)]
    return chart("Revenue in cents", products[:ROWS]) + "\n\n" + chart("Orders per minute", minutes)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("url", nargs="?", default="http://127.0.0.1:7070", help="the app's query port")
    parser.add_argument("--cacert", help="for https: ca.crt of a User's Secret")
    parser.add_argument("--cert", help="for https: keystore.pem of that Secret")
    arguments = parser.parse_args()
    tls = ssl.create_default_context(cafile=arguments.cacert)
    if arguments.cert:
        tls.load_cert_chain(arguments.cert)
    client = build_opener(ProxyHandler({}), HTTPSHandler(context=tls))
    url = arguments.url.rstrip("/").removesuffix("/stores")
    url = url if "://" in url else f"http://{url}"
    while True:
        try:
            text, failed = dashboard(client, url), False
        except HTTPError as error:  # 503 while a partition moves to another worker
            text, failed = printable(f"{url}: {error.code} {error.read().decode(errors='replace')}"), True
        except OSError as error:
            text, failed = f"{url}: {error}", True
        if not sys.stdout.isatty():
            return text if failed else print(text)
        print(CLEAR + text)
        time.sleep(1)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        pass
