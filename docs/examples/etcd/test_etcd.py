"""Tests three members of etcd, which must be on the PATH, through its JSON gateway. Run it with pytest."""

import json
from base64 import b64decode, b64encode
from contextlib import closing
from http.client import HTTPConnection

import comitia


def command(node):
    cluster = ",".join(f"{member.name}=http://{member.address}" for member in node.cluster)
    return f"""etcd --name {node.name} --data-dir data --initial-cluster {cluster}
        --listen-peer-urls http://{node.listen} --initial-advertise-peer-urls http://{node.address}
        --listen-client-urls http://{node.client} --advertise-client-urls http://{node.client}
        --heartbeat-interval 50 --election-timeout 500"""


def post(node, path, **body):
    with closing(HTTPConnection(node.client, timeout=1)) as connection:
        connection.request("POST", f"/v3/kv/{path}", json.dumps(body))
        response = connection.getresponse()
        if response.status != 200:
            raise OSError(response.read().decode())
        return json.load(response)


def encode(text):
    return b64encode(text.encode()).decode()


def call(node, function, key, value, serializable=False):
    key = encode(key)
    if function == "read":
        found = post(node, "range", key=key, serializable=serializable).get("kvs")
        return b64decode(found[0]["value"]).decode() if found else None
    if function == "write":
        return post(node, "put", key=key, value=encode(value))
    old, new = map(encode, value)
    compare = {"key": key, "target": "VALUE", "value": old}
    put = {"request_put": {"key": key, "value": new}}
    return post(node, "txn", compare=[compare], success=[put]).get("succeeded", False)


etcd = comitia.Processes(command, call, functions=["read", "write", "cas"], interval=0.2)


def test_etcd():
    print(etcd.check(seeds=3))
