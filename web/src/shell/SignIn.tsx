import { useState } from 'react';
import { api, Button, CLUSTER, ErrorNotice, ROOT, SESSION_PATH, TextField, useAction } from '../ui';
import logo from './logo.svg';

export function SignIn({ mechanism }: { mechanism: string }) {
  const [user, setUser] = useState('');
  const [secret, setSecret] = useState('');
  const token = mechanism === 'OAUTHBEARER';
  const signIn = useAction(() => api('POST', SESSION_PATH, { body: token ? { token: secret.trim() } : { user, password: secret } }));
  return (
    <main className="centered">
      <form
        className="card sign-in"
        onSubmit={(event) => {
          event.preventDefault();
          signIn.mutate();
        }}
      >
        <img src={logo} alt="" width={40} height={40} />
        <div>
          <h1>Sign in to {CLUSTER || 'Barnabas'}</h1>
          <p className="muted">Use your Kafka credentials ({mechanism}). You get the permissions of that user.</p>
        </div>
        {!token && <TextField label="User name" value={user} onChange={setUser} autoComplete="username" required />}
        <TextField
          label={token ? 'Access token' : 'Password'}
          type="password"
          value={secret}
          onChange={setSecret}
          autoComplete={token ? 'off' : 'current-password'}
          required
        />
        <ErrorNotice error={signIn.error} />
        <Button type="submit" kind="primary" disabled={signIn.isPending}>
          Sign in
        </Button>
        {CLUSTER && <a href={`${ROOT}/`}>Choose another cluster</a>}
      </form>
    </main>
  );
}
