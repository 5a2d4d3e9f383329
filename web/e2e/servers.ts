// Servers around the console: an OpenID Connect provider and a reverse proxy. The Go tests have a
// stricter provider; this one has a page for the browser.
import { createHash, generateKeyPairSync, randomUUID, sign } from 'node:crypto';
import { once } from 'node:events';
import { createServer, request, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

async function listen(handle: RequestListener) {
  const server = createServer(handle);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, close: () => server.close().closeAllConnections() };
}

/** A proxy that strips the prefix /tools/kafka, and serves nothing else. Set target before using it. */
export async function startProxy() {
  const prefix = '/tools/kafka';
  const upstream = { target: '' };
  const { port, close } = await listen((incoming, outgoing) => {
    if (!incoming.url!.startsWith(`${prefix}/`)) return void outgoing.writeHead(404).end();
    const forwarded = request(upstream.target, {
      method: incoming.method,
      path: incoming.url!.slice(prefix.length),
      headers: incoming.headers,
    });
    forwarded.on('response', (response) => response.pipe(outgoing.writeHead(response.statusCode!, response.headers)));
    forwarded.on('error', () => outgoing.destroy());
    outgoing.on('close', () => forwarded.destroy());
    incoming.pipe(forwarded);
  });
  return Object.assign(upstream, { url: `http://127.0.0.1:${port}${prefix}`, close });
}

const encode = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url');

/** The provider's host is localhost, which is another site than the console's 127.0.0.1. */
export async function startProvider() {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const keys = { keys: [publicKey.export({ format: 'jwk' })] };
  const requests = new Map<string, URLSearchParams>();
  const tokens: string[] = [];

  function issue(claims: object) {
    const now = Math.floor(Date.now() / 1000);
    const signed = `${encode({ alg: 'EdDSA' })}.${encode({ iss: issuer, sub: 'alice', iat: now, exp: now + 3600, ...claims })}`;
    tokens.push(`${signed}.${sign(null, Buffer.from(signed), privateKey).toString('base64url')}`);
    return tokens.at(-1);
  }

  function redeem(form: URLSearchParams) {
    const asked = requests.get(form.get('code')!);
    if (asked?.get('code_challenge') !== createHash('sha256').update(form.get('code_verifier')!).digest('base64url'))
      return { error: 'invalid_grant' };
    return {
      token_type: 'Bearer',
      access_token: issue({ aud: asked.get('audience') ?? '<b>account</b>' }),
      id_token: issue({ aud: 'console', nonce: asked.get('nonce'), email: 'alice@example.test' }),
    };
  }

  const { port, close } = await listen(async (incoming, outgoing) => {
    const { pathname, searchParams } = new URL(incoming.url!, issuer);
    const json = (body: object) => outgoing.setHeader('Content-Type', 'application/json').end(JSON.stringify(body));
    if (pathname === '/keys') return json(keys);
    if (pathname === '/token') return json(redeem(new URLSearchParams(await text(incoming))));
    if (pathname === '/authorize') {
      const code = randomUUID();
      requests.set(code, searchParams);
      const callback = `${searchParams.get('redirect_uri')}?code=${code}&amp;state=${searchParams.get('state')}`;
      return outgoing.setHeader('Content-Type', 'text/html').end(`<a href="${callback}">Continue as Alice</a>`);
    }
    return json({
      issuer,
      authorization_endpoint: `${issuer}/authorize`,
      token_endpoint: `${issuer}/token`,
      jwks_uri: `${issuer}/keys`,
      id_token_signing_alg_values_supported: ['EdDSA'],
    });
  });
  const issuer: string = `http://localhost:${port}`;
  return { issuer, tokens, close };
}
