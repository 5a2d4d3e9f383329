import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { Braces, ListChecks, Trash2, Undo2 } from 'lucide-react';
import { useEffect, useState } from 'react';
import {
  api,
  ApiError,
  Button,
  Card,
  Checkbox,
  ErrorNotice,
  href,
  navigate,
  Notice,
  plural,
  SearchBox,
  SelectField,
  Spinner,
  TextArea,
  TextField,
  Toolbar,
  useAction,
} from '../ui';
import { CLASS_KEY, type Config } from './model';

interface Field {
  name: string;
  type: string;
  required: boolean;
  default_value: string;
  importance: string;
  documentation: string;
  group: string;
  secret: boolean;
  recommended: string[];
  errors: string[];
}

interface Form {
  fields: Field[];
  errors: string[];
  warnings: string[];
}

const HIDDEN = '[hidden]';
const VALIDATION_DELAY_MS = 400;

/** Reads a configuration, or the body of POST /connectors. It returns a string for a mistake. */
function parseConfig(text: string): Config | string {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    return `This is not JSON: ${(error as Error).message}`;
  }
  const isObject = (value: unknown): value is Record<string, unknown> =>
    typeof value === 'object' && value !== null && !Array.isArray(value);
  if (!isObject(parsed)) return 'A configuration is a JSON object.';
  const entries = Object.entries(
    isObject(parsed.config) ? { ...(parsed.name !== undefined && { name: parsed.name }), ...parsed.config } : parsed,
  );
  const wrong = entries.find(([, value]) => typeof value === 'object' || (Number.isInteger(value) && !Number.isSafeInteger(value)));
  return wrong ? `The value of ${wrong[0]} must be a string.` : Object.fromEntries(entries.map(([key, value]) => [key, String(value)]));
}

/** Adds a field for each key that the plugin does not define, such as those of a converter. */
function withOtherKeys(fields: Field[], keys: string[]): Field[] {
  const defined = new Set(fields.map((f) => f.name));
  const other = {
    type: 'STRING',
    required: false,
    default_value: '',
    importance: 'HIGH',
    documentation: '',
    group: 'Other keys',
    secret: false,
    recommended: [],
    errors: [],
  };
  return [...fields, ...keys.filter((key) => !defined.has(key)).map((name) => ({ ...other, name }))];
}

interface ConnectorFormProps {
  existing?: string;
  initial: Config;
  /** That of initial. */
  basis?: string;
  /** Fills the form with the stored configuration. It is given while that differs from initial. */
  onReload?: () => void;
}

/** Edits a configuration as a form or as JSON. The worker validates it as the user types. */
export function ConnectorForm({ existing, initial, basis, onReload }: ConnectorFormProps) {
  const [config, setConfig] = useState(initial);
  // The keys that have had a value. Their fields stay visible and show their errors.
  const [used, setUsed] = useState(Object.keys(initial));
  const [json, setJson] = useState<{ text: string; mistake?: string }>();
  const [everything, setEverything] = useState(false);
  const [search, setSearch] = useState('');
  const [attempted, setAttempted] = useState(existing !== undefined);
  const [settled, setSettled] = useState(config);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(config), VALIDATION_DELAY_MS);
    return () => clearTimeout(timer);
  }, [config]);

  const params = { name: existing };
  const validation = useQuery({
    queryKey: ['connector-form', params, settled],
    queryFn: ({ signal }) => api<Form>('POST', '/api/connectors/validate', { params, body: settled, signal }),
    placeholderData: keepPreviousData,
    refetchOnWindowFocus: false,
    gcTime: 0,
  });
  // The fields stay while a validation fails.
  const [form, setForm] = useState<Form>();
  if (validation.data && validation.data !== form) setForm(validation.data);
  const save = useAction(() => api(existing === undefined ? 'POST' : 'PUT', '/api/connectors', { params, body: config, basis }), {
    done: existing === undefined ? 'The connector was created.' : 'The configuration was saved.',
    onSuccess: () => navigate(href('connectors', existing ?? config.name?.trim() ?? '')),
  });

  // A correction ends a refusal, but neither a request under way nor the doubt about its outcome.
  const refused = save.error instanceof ApiError && save.error.status === 400;
  const forgetRefusal = () => refused && save.reset();
  const replace = (next: Config) => {
    setConfig(next);
    setUsed([...new Set([...used, ...Object.keys(next)])]);
    forgetRefusal();
  };
  const set = (key: string, value: string) =>
    replace(Object.fromEntries(Object.entries({ ...config, [key]: value }).filter(([k, v]) => k !== key || v !== '')));
  if (!form) return validation.error ? <ErrorNotice error={validation.error} retry={() => void validation.refetch()} /> : <Spinner />;

  const errorsOf = (f: Field) => (attempted || used.includes(f.name) ? f.errors : []);
  const invalid = form.fields.filter((f) => errorsOf(f).length > 0);
  const isEssential = (f: Field) => f.required || f.importance === 'HIGH' || f.errors.length > 0 || used.includes(f.name);
  const shown = withOtherKeys(form.fields, json ? Object.keys(config) : used).filter(
    (f) => f.name !== CLASS_KEY && (search ? f.name.includes(search.toLowerCase()) : everything || isEssential(f)),
  );
  const groups = [...new Set(shown.map((f) => f.group))];
  return (
    <form
      className="connector-form"
      noValidate
      onSubmit={(event) => {
        event.preventDefault();
        setAttempted(true);
        setSettled(config);
        save.mutate();
      }}
    >
      <Toolbar>
        {!json && <SearchBox label="Search keys" value={search} onChange={setSearch} />}
        <Button
          icon={json ? ListChecks : Braces}
          disabled={json?.mistake !== undefined}
          onClick={() => setJson(json ? undefined : { text: JSON.stringify(config, null, 2) })}
        >
          {json ? 'Edit as form' : 'Edit as JSON'}
        </Button>
        {!json && <Checkbox label={`Show all ${form.fields.length} keys`} checked={everything} onChange={setEverything} />}
      </Toolbar>
      {json ? (
        <Card>
          <TextArea
            label="Configuration as JSON"
            rows={18}
            value={json.text}
            error={json.mistake}
            hint={`${HIDDEN} keeps a stored secret.`}
            onChange={(text) => {
              const parsed = parseConfig(text);
              setJson({ text, mistake: typeof parsed === 'string' ? parsed : undefined });
              if (typeof parsed === 'string') return;
              setConfig(parsed);
              setUsed(Object.keys(parsed));
              forgetRefusal();
            }}
          />
        </Card>
      ) : (
        groups.map((group) => (
          <Card key={group} title={group || 'Connector'}>
            <div className="connector-fields">
              {shown
                .filter((f) => f.group === group)
                .map((f) => (
                  <KeyField
                    key={f.name}
                    field={f}
                    value={config[f.name] ?? ''}
                    errors={errorsOf(f)}
                    stored={initial[f.name] === HIDDEN}
                    locked={f.name === 'name' && existing !== undefined}
                    onChange={(value) => set(f.name, value)}
                  />
                ))}
            </div>
          </Card>
        ))
      )}
      {!json && groups.length === 0 && <p className="muted">No key matches. Edit as JSON to add one that the connector does not define.</p>}
      {form.warnings.length > 0 && (
        <Notice tone="warn" title="The worker warns">
          <Lines lines={form.warnings} />
        </Notice>
      )}
      <footer>
        <ErrorNotice error={(refused && invalid.length > 0 ? null : save.error) ?? validation.error} />
        {onReload && !save.isPending && (
          <Notice
            tone="warn"
            title="The stored configuration is no longer the one in this form"
            action={<Button onClick={onReload}>Load the current state</Button>}
          >
            Loading it discards your edits.
          </Notice>
        )}
        {invalid.length + form.errors.length > 0 && (
          <Notice
            tone="bad"
            title={
              invalid.length > 0
                ? `${plural(invalid.length, 'key needs', 'keys need')} a correction: ${invalid.map((f) => f.name).join(', ')}`
                : 'The configuration is not valid'
            }
          >
            {(json || form.errors.length > 0) && <Lines lines={[...form.errors, ...(json ? invalid.flatMap((f) => f.errors) : [])]} />}
          </Notice>
        )}
        <div className="actions">
          <Button type="submit" kind="primary" writes disabled={save.isPending || json?.mistake !== undefined}>
            {existing === undefined ? 'Create connector' : 'Save and restart tasks'}
          </Button>
        </div>
      </footer>
    </form>
  );
}

const Lines = ({ lines }: { lines: string[] }) => (
  <ul>
    {lines.map((line, i) => (
      <li key={i}>{line}</li>
    ))}
  </ul>
);

interface KeyFieldProps {
  field: Field;
  value: string;
  errors: string[];
  locked: boolean;
  /** The worker has a secret for this key, which an empty field keeps. The value is empty if the user has removed it. */
  stored: boolean;
  onChange: (value: string) => void;
}

function KeyField({ field, value, errors, locked, stored, onChange }: KeyFieldProps) {
  const common = {
    label: field.required ? `${field.name} *` : field.name,
    required: field.required,
    value,
    onChange,
    disabled: locked,
    error: errors.join(' '),
    hint: field.documentation,
  };
  if (field.type === 'BOOLEAN') {
    const choices = [...new Set(['true', 'false', value])].filter(Boolean);
    return (
      <SelectField
        {...common}
        options={[{ value: '', label: field.default_value ? `Default (${field.default_value})` : 'Not set' }, ...choices]}
      />
    );
  }
  if (stored)
    return (
      <div className="stored-secret">
        <TextField
          {...common}
          type="password"
          placeholder={value === '' ? 'Removed when you save' : 'Stored secret, unchanged'}
          value={value === HIDDEN ? '' : value}
          onChange={(text) => onChange(text || HIDDEN)}
        />
        {value === '' ? (
          <Button icon={Undo2} label={`Keep the stored ${field.name}`} onClick={() => onChange(HIDDEN)} />
        ) : (
          <Button icon={Trash2} label={`Remove the stored ${field.name}`} onClick={() => onChange('')} />
        )}
      </div>
    );
  if (field.secret) return <TextField {...common} type="password" />;
  // A single line would drop the line breaks of a query or a certificate.
  if (value.includes('\n')) return <TextArea {...common} />;
  return (
    <TextField {...common} mono placeholder={field.default_value} list={field.recommended.length > 0 ? field.recommended : undefined} />
  );
}
