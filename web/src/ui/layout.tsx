import { Fragment, type ReactNode, useEffect } from 'react';
import { CLUSTER } from './address';
import { Link } from './router';
import { type Tone, useTone } from './status';

interface PageProps {
  title: string;
  crumbs?: { label: string; to: string }[];
  subtitle?: ReactNode;
  actions?: ReactNode;
  children?: ReactNode;
}

export function Page({ title, crumbs, subtitle, actions, children }: PageProps) {
  useEffect(() => {
    document.title = [title, CLUSTER, 'Barnabas'].filter(Boolean).join(' · ');
  }, [title]);
  return (
    <div className="page">
      <header className="page-header">
        <div className="page-title">
          {crumbs && (
            <nav aria-label="Breadcrumb" className="crumbs">
              {crumbs.map((crumb) => (
                <Link key={crumb.to} to={crumb.to}>
                  {crumb.label}
                </Link>
              ))}
            </nav>
          )}
          <h1>{title}</h1>
          {subtitle && <div className="subtitle">{subtitle}</div>}
        </div>
        <div className="actions">{actions}</div>
      </header>
      {children}
    </div>
  );
}

/** A flush card has no padding, for a table. */
export function Card({
  title,
  actions,
  flush,
  children,
}: {
  title?: ReactNode;
  actions?: ReactNode;
  flush?: boolean;
  children: ReactNode;
}) {
  return (
    <section className="card">
      {(title || actions) && (
        <header>
          {title && <h2>{title}</h2>}
          <div className="actions">{actions}</div>
        </header>
      )}
      <div className={flush ? 'card-body flush' : 'card-body'}>{children}</div>
    </section>
  );
}

/** Puts cards side by side where there is room. */
export const Columns = ({ children }: { children: ReactNode }) => <div className="columns">{children}</div>;

export const Toolbar = ({ children }: { children: ReactNode }) => <div className="toolbar">{children}</div>;

export const Stats = ({ children }: { children: ReactNode }) => <div className="stats">{children}</div>;

export function Stat({ label, value, hint, tone }: { label: string; value: ReactNode; hint?: ReactNode; tone?: Tone }) {
  return (
    <div className="stat" role="group" aria-label={label}>
      <div className="stat-label">{label}</div>
      <div className={`stat-value ${useTone(tone ?? 'neutral')}`}>{value}</div>
      {hint && <div className="stat-hint">{hint}</div>}
    </div>
  );
}

export function Tabs({ tabs, current }: { tabs: { id: string; label: ReactNode; to: string }[]; current: string }) {
  return (
    <nav className="tabs" aria-label="Sections">
      {tabs.map((tab) => (
        <Link key={tab.id} to={tab.to} aria-current={tab.id === current ? 'page' : undefined}>
          {tab.label}
        </Link>
      ))}
    </nav>
  );
}

export function Facts({ items }: { items: (readonly [string, ReactNode])[] }) {
  return (
    <dl className="facts">
      {items.map(([label, value]) => (
        <Fragment key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </Fragment>
      ))}
    </dl>
  );
}
