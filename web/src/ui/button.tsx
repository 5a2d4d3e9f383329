import type { LucideIcon } from 'lucide-react';
import type { ButtonHTMLAttributes } from 'react';
import { useSession } from './api';

interface ButtonProps extends ButtonHTMLAttributes<HTMLButtonElement> {
  kind?: 'primary' | 'danger' | 'ghost';
  icon?: LucideIcon;
  /** The name of a button that shows only its icon. */
  label?: string;
  /** The button leads to a change, so read-only mode disables it. */
  writes?: boolean;
}

export function Button({ kind, icon: Icon, label, writes, disabled, title, children, ...rest }: ButtonProps) {
  const refused = useSession().readOnly && writes;
  return (
    <button
      type="button"
      aria-label={label}
      {...rest}
      className={`button ${kind ?? ''} ${children ? '' : 'icon-only'}`}
      disabled={disabled || refused}
      title={refused ? 'The console is in read-only mode' : (title ?? label)}
    >
      {Icon && <Icon size={15} aria-hidden />}
      {children}
    </button>
  );
}
