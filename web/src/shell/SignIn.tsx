import { type ReactNode, useState } from 'react';
import { api, Button, CLUSTER, ErrorNotice, Notice, ROOT, SESSION_PATH, TextField, useAction, useLocation } from '../ui';
import logo from './logo.svg';

interface FormProps {
  hint: string;
  submit: string;
  action: { mutate: () => void; isPending: boolean; error: Error | null };
  children: ReactNode;
}

function SignInForm({ hint, submit, action, children }: FormProps) {
  return (
    <main className="centered">
      <form
        className="card sign-in"
        onSubmit={(event) => {
          event.preventDefault();
          action.mutate();
        }}
      >
        <img src={logo} alt="" width={40} height={40} />
        <div>
          <h1>Sign in to {CLUSTER || 'Barnabas'}</h1>
          <p className="muted">{hint}</p>
        </div>
        {children}
        <ErrorNotice error={action.error} />
        <Button type="submit" kind="primary" disabled={action.isPending}>
          {submit}
        </Button>
        {CLUSTER && <a href={`${ROOT}/`}>Choose another cluster</a>}
      </form>
    </main>
  );
}

export function SignIn({ mechanism }: { mechanism: string }) {
  const [user, setUser] = useState('');
  const [secret, setSecret] = useState('');
  const token = mechanism === 'OAUTHBEARER';
  const signIn = useAction(() => api('POST', SESSION_PATH, { body: token ? { token: secret.trim() } : { user, password: secret } }));
  return (
    <SignInForm hint={`Use your Kafka credentials (${mechanism}). You get the permissions of that user.`} submit="Sign in" action={signIn}>
      {!token && <TextField label="User name" value={user} onChange={setUser} autoComplete="username" required />}
      <TextField
        label={token ? 'Access token' : 'Password'}
        type="password"
        value={secret}
        onChange={setSecret}
        autoComplete={token ? 'off' : 'current-password'}
        required
      />
    </SignInForm>
  );
}

/** Leaves for the OpenID Connect provider, which leads back to this page. */
export function ProviderSignIn({ failure }: { failure?: string }) {
  const { path, search } = useLocation();
  const signIn = useAction(() => api<{ url: string }>('POST', SESSION_PATH, { body: { page: path + search } }), {
    onSuccess: ({ url }) => location.assign(url),
  });
  return (
    <SignInForm
      hint="Use your organization’s account. You get the permissions that it has in Kafka."
      submit="Continue with single sign-on"
      action={signIn}
    >
      {failure && signIn.isIdle && <Notice tone="bad">{failure}</Notice>}
    </SignInForm>
  );
}
