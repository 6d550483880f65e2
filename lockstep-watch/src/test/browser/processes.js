// Starts the lockstep command, and talks to the servers that it has started.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer as createWebServer } from 'node:http';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

const BOUND_MILLIS = 90_000;
const running = new Set();
let lastPort = 12_000 + (process.pid % 4000);

process.on('exit', () => running.forEach(child => child.kill()));

/** Waits until the condition gives something, and returns that. */
export async function until(what, condition) {
    for (const end = Date.now() + BOUND_MILLIS; Date.now() < end; await sleep(50)) {
        const result = await condition();
        if (result) {
            return result;
        }
    }
    throw new Error(`Waited ${BOUND_MILLIS} ms in vain for ${what}`);
}

export function lockstep(...words) {
    const [program, ...first] = process.env.LOCKSTEP.split(' ');
    const child = spawn(program, [...first, ...words], { stdio: ['ignore', 'pipe', 'pipe'] });
    const printed = { stdout: '', stderr: '' };
    running.add(child);
    child.on('close', () => {
        running.delete(child);
        if (!child.killed) {
            console.error(`lockstep ${words.join(' ')} has ended by itself: ${printed.stderr}`);
        }
    });
    Object.keys(printed).forEach(stream => child[stream].on('data', text => (printed[stream] += text)));
    return {
        stop: () => stop(child),
        /** The first match on stdout. */
        prints: pattern => until(`the output of ${words[0]}`, () => {
            if (!running.has(child)) {
                throw new Error(`${words[0]} has ended without printing ${pattern}`);
            }
            return printed.stdout.match(pattern)?.[0];
        }),
    };
}

async function stop(child) {
    if (running.has(child)) {
        child.kill();
        await once(child, 'close');
    }
}

export const stopAll = () => Promise.all([...running].map(stop));

/** The first of three free ports in a row, as three sentinels need. They lie below those that outgoing connections get. */
export function freePort() {
    const isFree = port => new Promise(resolve => {
        const server = createServer().on('error', () => resolve(false));
        server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
    });
    return until('free ports', async () => {
        const port = (lastPort += 3);
        return (await Promise.all([port, port + 1, port + 2].map(isFree))).every(Boolean) && port;
    });
}

/** Answers HTTP requests until the check ends, and returns the address. */
export async function serve(answer) {
    const server = createWebServer(answer).on('connection', socket => socket.unref()).listen(0, '127.0.0.1').unref();
    await once(server, 'listening');
    return `127.0.0.1:${server.address().port}`;
}

/** A link to a server, on which the answers can be held back. */
export async function link(server) {
    const pairs = new Map();
    const relay = createServer(near => {
        const far = connect(server.port, server.host).unref();
        pairs.set(far, near.unref());
        near.on('error', () => far.destroy()).pipe(far).on('error', () => near.destroy()).pipe(near);
    }).listen(0, '127.0.0.1').unref();
    await once(relay, 'listening');
    return {
        port: relay.address().port,
        hold: () => pairs.forEach((near, far) => far.unpipe(near)),
        release: () => pairs.forEach((near, far) => far.pipe(near)),
    };
}

/** Real servers, as `up --json` describes them. */
export async function up(...words) {
    const command = lockstep('up', ...words, '--port', `${await freePort()}`, '--json');
    return { ...JSON.parse(await command.prints(/^\{.*}$|^\{$[^]*^}$/m)), stop: command.stop };
}

/** Sends commands, and returns the replies as they came; nothing if the server does not answer. */
export function send(server, ...commands) {
    const encoded = words => `*${words.length}\r\n${words.map(word => `$${Buffer.byteLength(`${word}`)}\r\n${word}\r\n`).join('')}`;
    return new Promise(resolve => {
        let replies = '';
        const socket = connect(server.port, server.host).setTimeout(10_000, () => socket.destroy());
        socket.on('data', text => (replies += text)).on('error', () => {}).on('close', () => resolve(replies));
        socket.end(commands.map(encoded).join(''));
    });
}

/** Writes to whichever server takes it, 50 times a second, and notes when each took its first write. */
export function writer(servers) {
    const firstWrites = new Map();
    const write = async server => {
        if ((await send(server, ['INCR', 'orders'])).startsWith(':') && !firstWrites.has(server)) {
            firstWrites.set(server, Date.now());
        }
    };
    const timer = setInterval(() => servers.forEach(write), 20).unref();
    return { firstWrites, stop: () => clearInterval(timer) };
}
