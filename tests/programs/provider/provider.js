// provider.js PORT KEY_ID CLIENT...: an OpenID provider on 127.0.0.1 that issues Kafka access tokens, signed with a
// freshly generated key. Each CLIENT authenticates with the secret CLIENT-secret. Prints `ready`.
import crypto from 'node:crypto';
import Provider from 'oidc-provider';

const [port, keyId, ...clients] = process.argv.slice(2);
const key = crypto.generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' });
const token = { scope: 'kafka', audience: 'kafka', accessTokenFormat: 'jwt', accessTokenTTL: 60, jwt: { sign: { alg: 'RS256' } } };
const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: clients.map((id) => ({
    client_id: id, client_secret: `${id}-secret`, grant_types: ['client_credentials'], redirect_uris: [], response_types: [],
  })),
  jwks: { keys: [{ ...key, kid: keyId, use: 'sig', alg: 'RS256' }] },
  scopes: ['kafka'],
  features: {
    devInteractions: { enabled: false },
    clientCredentials: { enabled: true },
    resourceIndicators: { enabled: true, defaultResource: () => 'urn:kafka', getResourceServerInfo: () => token },
  },
});
provider.listen(Number(port), '127.0.0.1', () => console.log('ready'));
