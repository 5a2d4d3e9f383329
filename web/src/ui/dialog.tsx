import { useMutation } from '@tanstack/react-query';
import { X } from 'lucide-react';
import { createContext, type ReactNode, useContext, useEffect, useId, useLayoutEffect, useRef, useState } from 'react';
import { createPortal } from 'react-dom';
import { CLUSTER } from './address';
import { useAction } from './api';
import { Button } from './button';
import { useSending } from './changes';
import { useDraft } from './draft';
import { ApiError } from './errors';
import { TextField } from './fields';
import { Badge, ErrorNotice, Notice } from './status';
import { Sending } from './toast';

interface DialogProps {
  title: string;
  onClose: () => void;
  wide?: boolean;
  children: ReactNode;
}

const CloseContext = createContext(() => {});

/** Closes its dialog as Escape does. */
export const CancelButton = () => <Button onClick={useContext(CloseContext)}>Cancel</Button>;

/**
 * The browser's modal dialog, which traps and returns the focus. It stays open while a change is under way,
 * and asks before it discards a draft. drafts selects the controls whose changes are one.
 */
function Modal({ title, onClose, wide, drafts, children }: DialogProps & { drafts: string }) {
  const ref = useRef<HTMLDialogElement>(null);
  const id = useId();
  const sending = useSending() !== undefined;
  const draft = useDraft(drafts);
  const [asking, setAsking] = useState(false);
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal();
    dialog.querySelector<HTMLElement>('.dialog-body :is(input, select, textarea):enabled')?.focus();
    return () => dialog.close();
  }, []);
  useEffect(() => {
    // A control loses the focus when it is disabled or removed.
    if (!asking && !ref.current!.contains(document.activeElement)) ref.current!.focus();
  }, [sending, asking]);
  function close() {
    if (sending) return;
    if (draft.isChanged()) setAsking(true);
    else onClose();
  }
  return createPortal(
    <dialog
      ref={ref}
      tabIndex={-1}
      aria-labelledby={id}
      className={wide ? 'wide' : undefined}
      {...draft.listeners}
      onCancel={(event) => {
        event.stopPropagation();
        if (event.target !== ref.current) return; // a file chooser has this event too
        event.preventDefault();
        if (asking) setAsking(false);
        else close();
      }}
      onClose={(event) => {
        // A browser lets a page refuse Escape only once in a row.
        event.stopPropagation();
        if (ref.current?.open === false) ref.current.showModal();
      }}
    >
      <fieldset className="dialog-content" role="presentation" disabled={sending} inert={asking}>
        <header>
          <h2 id={id}>{title}</h2>
          {CLUSTER && <Badge tone="info">Cluster {CLUSTER}</Badge>}
          <Button kind="ghost" icon={X} label="Close" onClick={close} />
        </header>
        <CloseContext value={close}>{children}</CloseContext>
      </fieldset>
      <Sending />
      {asking && (
        <div className="dialog-question" role="alertdialog" aria-label="Discard your changes?">
          <strong>Discard your changes?</strong>
          <Button autoFocus onClick={() => setAsking(false)}>
            Keep editing
          </Button>
          <Button kind="danger" onClick={onClose}>
            Discard
          </Button>
        </div>
      )}
    </dialog>,
    document.body,
  );
}

/** A dialog is open while it is mounted. Its other controls take effect at once or choose a view, so only a text area holds a draft. */
export function Dialog({ children, footer, ...modal }: DialogProps & { footer?: ReactNode }) {
  return (
    <Modal {...modal} drafts="textarea">
      <div className="dialog-body">{children}</div>
      {footer && <footer>{footer}</footer>}
    </Modal>
  );
}

interface FormDialogProps extends DialogProps {
  submit: string;
  onSubmit: () => Promise<unknown>;
  /** The toast after a success. */
  done?: string;
  danger?: boolean;
  disabled?: boolean;
  /** Loads the current state and its basis into the form. The dialog offers that after a conflict. */
  onConflict?: () => unknown;
}

/** A form that makes a change. It shows a failure, and closes after a success. */
export function FormDialog({ submit, onSubmit, done, danger, disabled, onConflict, children, ...modal }: FormDialogProps) {
  const action = useAction(onSubmit, { done, onSuccess: modal.onClose });
  const reload = useMutation({ mutationFn: async () => onConflict?.(), onSuccess: () => action.reset() });
  const conflict = action.error instanceof ApiError && action.error.status === 412 ? action.error : undefined;
  return (
    <Modal {...modal} drafts=":not(.confirmation *)">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          event.stopPropagation();
          action.mutate();
        }}
      >
        <div className="dialog-body">{children}</div>
        {conflict ? (
          <Notice
            tone="bad"
            title={conflict.message}
            action={onConflict && <Button onClick={() => reload.mutate()}>Load the current state</Button>}
          >
            {!onConflict && 'Close this dialog, and look at the current state.'}
          </Notice>
        ) : (
          <ErrorNotice error={action.error} />
        )}
        <ErrorNotice error={reload.error} />
        <footer>
          <CancelButton />
          <Button type="submit" kind={danger ? 'danger' : 'primary'} writes disabled={disabled || action.isPending || action.inDoubt}>
            {submit}
          </Button>
        </footer>
      </form>
    </Modal>
  );
}

interface ConfirmProps extends DialogProps {
  confirm: string;
  onConfirm: () => Promise<unknown>;
  /** A name that the user must type first. */
  typed?: string;
  disabled?: boolean;
  done?: string;
  onConflict?: () => unknown;
}

export function Confirm({ confirm, onConfirm, typed, disabled, children, ...dialog }: ConfirmProps) {
  const [text, setText] = useState('');
  return (
    <FormDialog {...dialog} danger submit={confirm} onSubmit={onConfirm} disabled={disabled || (typed !== undefined && text !== typed)}>
      <div>{children}</div>
      {typed !== undefined && (
        <div className="confirmation">
          <TextField label={`Type ${typed} to confirm`} value={text} onChange={setText} mono />
        </div>
      )}
    </FormDialog>
  );
}
