"""Servers and proxies on 127.0.0.1, for docs/evidence/proxy.md. The PATH must have redis-server, redis-benchmark and haproxy."""

import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

HOST = "127.0.0.1"
HERE = Path(__file__).resolve().parent
LOCKSTEP = os.environ.get("LOCKSTEP", HERE.parents[1] / "lockstep")
NO_RETRY = {"retry": Retry(NoBackoff(), 0)}
PORTS = iter(range(9700, 9999))  # below the ports of outgoing connections

signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))


def free_port():
    for port in PORTS:
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind((HOST, port))
                return port
            except OSError:
                continue
    raise OSError("no free port")


def client(port):
    return redis.Redis(HOST, port, decode_responses=True, protocol=2, **NO_RETRY)


def until(condition):
    deadline = time.monotonic() + 90
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except redis.RedisError:
            pass
        time.sleep(0.1)
    raise TimeoutError()


def table(head, rows):
    print("| " + " | ".join(head) + " |\n" + "|---" * len(head) + "|")
    for row in rows:
        print("| " + " | ".join(row) + " |")
    print()


class Testbed:
    """Owns processes, each known by its port or a name."""

    def __enter__(self):
        self.temporary = tempfile.TemporaryDirectory()
        self.folder = Path(self.temporary.name)
        self.processes = {}
        return self

    def __exit__(self, failure, *_):
        for name in list(self.processes):
            self.kill(name)
            if failure:
                print(name, self.log(name)[-600:], file=sys.stderr)
        self.temporary.cleanup()

    def start(self, name, *command):
        with open(self.folder / f"{name}.log", "w") as log:
            self.processes[name] = subprocess.Popen(map(str, command), stdout=log, stderr=log, cwd=self.folder)
        return name

    def kill(self, name):
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def log(self, name):
        return (self.folder / f"{name}.log").read_text()

    def config(self, port, text):
        file = self.folder / f"{port}.conf"
        file.write_text(text)
        return file

    def server(self, port, settings=""):
        text = f"port {port}\nbind {HOST}\nsave ''\ndbfilename {port}.rdb\nrepl-diskless-sync-delay 0\n{settings}\n"
        self.start(port, "redis-server", self.config(port, text))
        until(client(port).ping)
        return port

    def sentinel_group(self, down_after_millis=3000):
        primary = self.server(free_port())
        self.nodes = [primary] + [self.server(free_port(), f"replicaof {HOST} {primary}") for _ in range(2)]
        until(lambda: client(primary).pipeline(False).set("up", 1).wait(2, 100).execute()[1] == 2)
        self.sentinels = [free_port() for _ in range(3)]
        for port in self.sentinels:
            text = f"""port {port}
                bind {HOST}
                sentinel monitor mymaster {HOST} {primary} 2
                sentinel down-after-milliseconds mymaster {down_after_millis}
                sentinel failover-timeout mymaster 5000
                """
            self.start(port, "redis-server", self.config(port, text), "--sentinel")
        self.uri = "redis-sentinel://" + ",".join(f"{HOST}:{port}" for port in self.sentinels) + "#mymaster"

    def await_sentinels(self):
        until(lambda: all(client(port).sentinel_master("mymaster")["num-other-sentinels"] == 2 for port in self.sentinels))

    def primary(self):
        return int(client(self.sentinels[0]).sentinel_master("mymaster")["port"])

    def lockstep(self, uri):
        port = free_port()
        self.start(port, LOCKSTEP, "proxy", uri, "--port", port)
        until(client(port).ping)
        return port

    def haproxy(self, settings):
        port = free_port()
        text = f"""global
            nbthread 1
            maxconn 2000
          defaults
            mode tcp
            timeout connect 200ms
            timeout check 1s
            timeout client 1h
            timeout server 1h
          listen redis
            bind {HOST}:{port}
            {settings}\n"""
        self.start(port, "haproxy", "-db", "-f", self.config(port, text))
        until(lambda: client(port).set("up", 1))
        return port

    def haproxy_for_sentinels(self, retrying):
        """A server is up while it says that it is the primary and two sentinels name it. Its sessions end when it goes down."""
        text = "".join(f"server s{node} {HOST}:{node} track primary{node}/node on-marked-down shutdown-sessions\n" for node in self.nodes)
        if retrying:  # without any server, HAProxy would close a new connection at once
            text += f"retries 300\noption redispatch 1\nserver closed {HOST}:{free_port()} backup\n"
        for node in self.nodes:
            majority = free_port()
            text += rf"""
              backend primary{node}
                option tcp-check
                tcp-check connect
                tcp-check send "INFO replication\r\n"
                tcp-check expect min-recv 40 string role:master
                tcp-check connect port {majority}
                tcp-check send "GET / HTTP/1.0\r\n\r\n"
                tcp-check expect string "200 OK"
                server node {HOST}:{node} check inter 100ms fall 1 rise 1
              frontend majority{node}
                mode http
                bind {HOST}:{majority}
                monitor-uri /
                monitor fail if {{ nbsrv(votes{node}) lt 2 }}
              backend votes{node}
                option tcp-check
                tcp-check send "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster\r\n"
                tcp-check expect min-recv 20 string {node}
                """
            text += "".join(f"server s{port} {HOST}:{port} check inter 100ms fall 1 rise 1\n" for port in self.sentinels)
        return self.haproxy(text)
