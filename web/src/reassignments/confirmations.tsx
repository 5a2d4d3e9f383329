// Each dialog gets the state that the page showed when it was opened.
import { api, formatBytes, FormDialog, Notice, plural } from '../ui';
import { nameOf, type Running, type Status } from './model';

interface Props {
  seen: Status;
  onClose: () => void;
}

export function CancelDialog({ move, onClose }: { move: Running; onClose: () => void }) {
  const { topic, partition, basis, afterCancel } = move;
  return (
    <FormDialog
      danger
      title={`Cancel the reassignment of ${nameOf(move)}`}
      submit="Stop moving"
      done="The reassignment was cancelled."
      onClose={onClose}
      onSubmit={() => api('POST', '/api/reassignments/cancel', { body: { topic, partition }, basis })}
    >
      <p>
        The partition returns to the replicas <strong>{afterCancel.join(', ')}</strong>, and the data copied for it is deleted.
      </p>
      {!move.orderKnown && (
        <Notice tone="warn" title={`Broker ${afterCancel[0]} will be the preferred leader`}>
          Kafka does not keep the previous order of the replicas, so the leader may change. To change the order, plan a reassignment.
        </Notice>
      )}
    </FormDialog>
  );
}

export const CancelAllDialog = ({ seen, onClose }: Props) => (
  <FormDialog
    danger
    title="Cancel all reassignments"
    submit="Stop moving"
    done="The reassignments were cancelled."
    onClose={onClose}
    onSubmit={() => api('POST', '/api/reassignments/cancel', { body: { all: true, seen: seen.moves }, basis: seen.bases.cancelAll })}
  >
    <p>
      This cancels {plural(seen.total, 'move')}, including those that other tools have started. A partition that is still moving returns to
      its previous replicas, and the data copied for it is deleted.
    </p>
    {seen.orderUnknown > 0 && (
      <Notice tone="warn" title={`The leader of ${plural(seen.orderUnknown, 'partition')} may change`}>
        Kafka does not keep the previous order of the replicas, and the first one is the preferred leader.
      </Notice>
    )}
  </FormDialog>
);

export const ReleaseDialog = ({ seen, onClose }: Props) => (
  <FormDialog
    title="Remove the throttle"
    submit="Remove"
    done="The throttle was removed."
    onClose={onClose}
    onSubmit={() => api('DELETE', '/api/reassignments/throttles', { basis: seen.bases.release })}
  >
    <p>
      This removes the throttle of {formatBytes(seen.throttle)}/s that the console or <code>barnabas cluster rebalance</code> has set. A
      broker that is down keeps it.
    </p>
  </FormDialog>
);

export const ElectDialog = ({ seen, onClose }: Props) => (
  <FormDialog
    title="Elect preferred leaders"
    submit="Elect"
    done="The preferred leaders were elected."
    onClose={onClose}
    onSubmit={() => api('POST', '/api/reassignments/elect', { basis: seen.bases.elect })}
  >
    <p>The leader of {plural(seen.unpreferred, 'partition')} changes. Clients follow by themselves.</p>
  </FormDialog>
);
