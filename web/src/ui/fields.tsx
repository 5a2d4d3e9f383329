import { Search } from 'lucide-react';
import { type ReactNode, useId } from 'react';

interface FieldProps {
  label: string;
  value: string;
  onChange: (value: string) => void;
  hint?: ReactNode;
  error?: ReactNode;
  required?: boolean;
  disabled?: boolean;
}

interface ControlProps {
  id: string;
  value: string;
  required?: boolean;
  disabled?: boolean;
  onChange: (event: { target: { value: string } }) => void;
  'aria-describedby'?: string;
  'aria-invalid'?: boolean;
}

function Field({
  label,
  value,
  onChange,
  hint,
  error,
  required,
  disabled,
  children,
}: FieldProps & { children: (control: ControlProps) => ReactNode }) {
  const id = useId();
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      {children({
        id,
        value,
        required,
        disabled,
        onChange: (event) => onChange(event.target.value),
        'aria-describedby': hint || error ? `${id}-note` : undefined,
        'aria-invalid': error ? true : undefined,
      })}
      {(hint || error) && (
        <div id={`${id}-note`}>
          {error && <div className="field-error">{error}</div>}
          {hint && <div className="field-hint">{hint}</div>}
        </div>
      )}
    </div>
  );
}

interface TextProps extends FieldProps {
  type?: 'text' | 'number' | 'password' | 'datetime-local' | 'search';
  placeholder?: string;
  mono?: boolean;
  /** Suggestions. */
  list?: string[];
  min?: number;
  max?: number;
  autoComplete?: string;
}

export function TextField({ type = 'text', placeholder, mono, list, min, max, autoComplete, ...field }: TextProps) {
  return (
    <Field {...field}>
      {(control) => (
        <>
          <input
            {...control}
            {...{ type, placeholder, min, max }}
            autoComplete={autoComplete ?? (type === 'password' ? 'new-password' : 'off')}
            step={type === 'datetime-local' ? 1 : type === 'number' && min === undefined ? 'any' : undefined}
            spellCheck={false}
            className={mono ? 'mono' : undefined}
            list={list && `${control.id}-list`}
          />
          {list && (
            <datalist id={`${control.id}-list`}>
              {list.map((item) => (
                <option key={item}>{item}</option>
              ))}
            </datalist>
          )}
        </>
      )}
    </Field>
  );
}

export function TextArea({ rows = 6, placeholder, ...field }: FieldProps & { rows?: number; placeholder?: string; mono?: boolean }) {
  return (
    <Field {...field}>
      {(control) => <textarea {...control} rows={rows} placeholder={placeholder} spellCheck={false} className="mono" />}
    </Field>
  );
}

export type Option = string | { value: string; label: string };

export function SelectField({ options, ...field }: FieldProps & { options: readonly Option[] }) {
  return (
    <Field {...field}>
      {(control) => (
        <select {...control}>
          {options
            .map((option) => (typeof option === 'string' ? { value: option, label: option } : option))
            .map(({ value, label }) => (
              <option key={value} value={value}>
                {label}
              </option>
            ))}
        </select>
      )}
    </Field>
  );
}

interface CheckboxProps {
  label: string;
  checked: boolean;
  onChange: (checked: boolean) => void;
  hint?: ReactNode;
  disabled?: boolean;
}

export function Checkbox({ label, checked, onChange, hint, disabled }: CheckboxProps) {
  return (
    <div className="checkbox">
      <label>
        <input type="checkbox" checked={checked} disabled={disabled} onChange={(event) => onChange(event.target.checked)} />
        {label}
      </label>
      {hint && <div className="field-hint">{hint}</div>}
    </div>
  );
}

/** The key "/" moves the focus to the first search box of a page. */
export function SearchBox({ label, value, onChange }: Pick<FieldProps, 'label' | 'value' | 'onChange'>) {
  return (
    <div className="search">
      <Search size={15} aria-hidden />
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        value={value}
        spellCheck={false}
        onChange={(event) => onChange(event.target.value)}
      />
      {value === '' && <kbd aria-hidden>/</kbd>}
    </div>
  );
}

export const Row = ({ children }: { children: ReactNode }) => <div className="row">{children}</div>;
