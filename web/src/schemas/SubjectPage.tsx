import { Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';
import {
  api,
  Button,
  Card,
  Code,
  Confirm,
  Empty,
  Facts,
  FormDialog,
  href,
  known,
  Link,
  Loaded,
  navigate,
  Page,
  SelectField,
  Tabs,
  Toolbar,
  UNKNOWN,
  useGet,
  useParams,
  useSearch,
} from '../ui';
import { type Metadata, MetadataCard, type RuleSet, RulesCard, type Settings, SettingsCards } from './Contract';
import { type Diff, DiffView } from './DiffView';
import { type Definition, FORMATS, RegisterDialog } from './RegisterDialog';

interface Subject {
  versions: number[];
  selected: Definition & { version: number; id: number; metadata?: Metadata | null; ruleSet?: RuleSet | null };
  /** Empty if the subject follows the default. */
  compatibility: string;
  defaultCompatibility: string;
  settings: Settings;
  inheritedSettings: Settings;
  mode: string;
  basis: string;
}

const LEVELS: Record<string, string> = {
  BACKWARD: 'A new schema can read data written with the latest version. Upgrade consumers first.',
  BACKWARD_TRANSITIVE: 'A new schema can read data written with every earlier version. Upgrade consumers first.',
  FORWARD: 'The latest version can read data written with a new schema. Upgrade producers first.',
  FORWARD_TRANSITIVE: 'Every earlier version can read data written with a new schema. Upgrade producers first.',
  FULL: 'A new schema and the latest version can read each other’s data.',
  FULL_TRANSITIVE: 'A new schema and every earlier version can read each other’s data.',
  NONE: 'Nothing is checked, so a new schema can break consumers.',
};

const versionOptions = (versions: number[]) =>
  versions.toReversed().map((v, i) => ({ value: String(v), label: i === 0 ? `${v} (latest)` : String(v) }));

export function SubjectPage() {
  const { subject = '', tab = 'schema' } = useParams();
  const [version, setVersion] = useSearch('version');
  // A dialog keeps the subject as it was when the dialog opened.
  const [dialog, setDialog] = useState<{ kind: 'register' | 'level' | 'delete' | 'deleteVersion'; seen: Subject }>();
  const query = useGet<Subject>('/api/schemas/subject', { subject, version }, { every: 5000, keep: true });
  const shown = known(query);
  const open = (kind: NonNullable<typeof dialog>['kind']) => () => shown && setDialog({ kind, seen: shown });
  const close = () => setDialog(undefined);
  const remove = (seen: Subject, number?: number) => async () => {
    await api('DELETE', '/api/schemas', { params: { subject, version: number }, basis: seen.basis });
    navigate(number === undefined || seen.versions.length === 1 ? '/schemas' : href('schemas', subject));
  };
  return (
    <Page
      title={subject}
      crumbs={[{ label: 'Schemas', to: '/schemas' }]}
      actions={
        shown && (
          <>
            <Button kind="primary" icon={Plus} onClick={open('register')}>
              New version
            </Button>
            <Button kind="ghost" icon={Trash2} writes onClick={open('delete')}>
              Delete subject
            </Button>
          </>
        )
      }
    >
      <Tabs
        current={tab}
        tabs={[
          { id: 'schema', label: 'Schema', to: href('schemas', subject) },
          { id: 'diff', label: 'Compare versions', to: href('schemas', subject, 'diff') },
        ]}
      />
      <Loaded query={query}>
        {({ selected, versions, compatibility, defaultCompatibility, settings, inheritedSettings, mode }) =>
          tab === 'diff' ? (
            <Comparison subject={subject} versions={versions} />
          ) : (
            <>
              <div className="schema-layout">
                <Card
                  title="Definition"
                  actions={
                    <Toolbar>
                      <SelectField
                        label="Version"
                        value={String(selected.version)}
                        onChange={setVersion}
                        options={versionOptions(versions)}
                      />
                      <Button writes disabled={!shown} onClick={open('deleteVersion')}>
                        Delete version
                      </Button>
                    </Toolbar>
                  }
                >
                  <Code label="Definition" json={selected.schemaType !== 'PROTOBUF'}>
                    {selected.schema}
                  </Code>
                </Card>
                <Card title="Details">
                  <Facts
                    items={[
                      ['Format', FORMATS[selected.schemaType] ?? selected.schemaType],
                      ['Schema id', selected.id],
                      ['Versions', versions.length],
                      [
                        'References',
                        selected.references?.map((r) => (
                          <div key={r.name}>
                            <Link to={`${href('schemas', r.subject)}?version=${r.version}`}>{r.name}</Link>
                          </div>
                        )) ?? 'none',
                      ],
                      ['Compatibility', compatibility || (defaultCompatibility ? `${defaultCompatibility} (default)` : UNKNOWN)],
                      ['Mode', mode || UNKNOWN],
                    ]}
                  />
                  <p className="muted">{LEVELS[compatibility || defaultCompatibility]}</p>
                  <Button writes disabled={!shown} onClick={open('level')}>
                    Change compatibility
                  </Button>
                </Card>
              </div>
              <MetadataCard title={`Metadata of version ${selected.version}`} metadata={selected.metadata} />
              <RulesCard title={`Rules of version ${selected.version}`} ruleSet={selected.ruleSet} />
              <SettingsCards own={settings} inherited={inheritedSettings} />
            </>
          )
        }
      </Loaded>
      {dialog?.kind === 'register' && (
        <RegisterDialog existing={{ subject, definition: dialog.seen.selected, basis: dialog.seen.basis }} onClose={close} />
      )}
      {dialog?.kind === 'level' && <LevelDialog name={subject} opened={dialog.seen} onClose={close} />}
      {dialog?.kind === 'delete' && (
        <Confirm
          title="Delete subject"
          confirm="Delete"
          typed={subject}
          done="The subject was deleted."
          onClose={close}
          onConfirm={remove(dialog.seen)}
        >
          All versions are soft-deleted: producers no longer find them, and records that use their ids stay readable.
        </Confirm>
      )}
      {dialog?.kind === 'deleteVersion' && (
        <Confirm
          title={`Delete version ${dialog.seen.selected.version}`}
          confirm="Delete"
          done="The version was deleted."
          onClose={close}
          onConfirm={remove(dialog.seen, dialog.seen.selected.version)}
        >
          The version is soft-deleted: producers no longer find it, compatibility checks ignore it, and records that use its id stay
          readable.
        </Confirm>
      )}
    </Page>
  );
}

function Comparison({ subject, versions }: { subject: string; versions: number[] }) {
  const [from, setFrom] = useSearch('from', String(versions.at(-2)));
  const [to, setTo] = useSearch('to', String(versions.at(-1)));
  const query = useGet<Diff>('/api/schemas/diff', { subject, from, to }, { keep: true, enabled: versions.length > 1 });
  if (versions.length < 2) return <Empty title="The subject has one version">Register a new version to compare it with this one.</Empty>;
  return (
    <Card
      title="Differences"
      actions={
        <Toolbar>
          <SelectField label="From version" value={from} onChange={setFrom} options={versionOptions(versions)} />
          <SelectField label="To version" value={to} onChange={setTo} options={versionOptions(versions)} />
        </Toolbar>
      }
    >
      <Loaded query={query}>{(diff) => <DiffView diff={diff} />}</Loaded>
    </Card>
  );
}

function LevelDialog({ name, opened, onClose }: { name: string; opened: Subject; onClose: () => void }) {
  const [subject, setSubject] = useState(opened);
  const [level, setLevel] = useState(subject.compatibility);
  const params = { subject: name };
  async function reload() {
    const current = await api<Subject>('GET', '/api/schemas/subject', { params });
    setSubject(current);
    setLevel(current.compatibility);
  }
  return (
    <FormDialog
      title="Change compatibility"
      submit="Save"
      done="The compatibility level was changed."
      onClose={onClose}
      onSubmit={() => api('PUT', '/api/schemas/compatibility', { params, body: { compatibilityLevel: level }, basis: subject.basis })}
      onConflict={reload}
    >
      <SelectField
        label="Level"
        value={level}
        onChange={setLevel}
        options={[{ value: '', label: 'The registry’s default' }, ...Object.keys(LEVELS)]}
        hint={LEVELS[level || subject.defaultCompatibility]}
      />
    </FormDialog>
  );
}
