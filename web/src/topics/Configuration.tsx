import { Pencil, RotateCcw } from 'lucide-react';
import { useState } from 'react';
import { api, Button, Checkbox, Confirm, FormDialog, Notice, readableValue, type Setting, SettingsTable, TextField } from '../ui';
import { isOnlyCompacted, type Topic, topicPath } from './shared';

type TopicSetting = Setting & { basis: string };

const DATA_LOSS = 'This key decides which records are kept. A stricter value deletes records, and they cannot be restored.';
const decidesRetention = (key: string) => /retention\.|cleanup\.policy/.test(key);

const configsPath = (topic: Topic) => `${topicPath(topic.name)}/configs`;

const change = (topic: Topic, { name, basis }: TopicSetting, value: string | null) =>
  api('PATCH', configsPath(topic), { body: { [name]: value }, basis });

export function Configuration({ topic }: { topic: Topic }) {
  const [edited, setEdited] = useState<TopicSetting>();
  const [reset, setReset] = useState<TopicSetting>();
  return (
    <>
      <SettingsTable
        path={configsPath(topic)}
        actions={(s) => (
          <>
            {s.source === 'DYNAMIC_TOPIC_CONFIG' && (
              <Button kind="ghost" icon={RotateCcw} label={`Reset ${s.name}`} writes onClick={() => setReset(s as TopicSetting)} />
            )}
            <Button
              kind="ghost"
              icon={Pencil}
              label={`Edit ${s.name}`}
              writes
              disabled={s.readOnly}
              onClick={() => setEdited(s as TopicSetting)}
            />
          </>
        )}
      />
      {edited && <EditSetting topic={topic} opened={edited} onClose={() => setEdited(undefined)} />}
      {reset && (
        <Confirm
          title={`Reset ${reset.name}?`}
          confirm="Reset"
          done="Configuration saved"
          onClose={() => setReset(undefined)}
          onConfirm={() => change(topic, reset, null)}
        >
          The topic will use the cluster’s value
          {reset.inherited !== null && (
            <>
              , <code>{reset.inherited}</code>
            </>
          )}
          . {decidesRetention(reset.name) && DATA_LOSS}
        </Confirm>
      )}
    </>
  );
}

function EditSetting({ topic, opened, onClose }: { topic: Topic; opened: TopicSetting; onClose: () => void }) {
  const [setting, setSetting] = useState(opened);
  const [value, setValue] = useState(opened.value);
  const [anyway, setAnyway] = useState(false);
  const { name } = setting;
  // It is not refused, because a limit is safer to set before the policy gains delete than after.
  const ineffective = /^retention\.(ms|bytes)$/.test(name) && isOnlyCompacted(topic) && !value.startsWith('-');
  async function reload() {
    const current = (await api<TopicSetting[]>('GET', configsPath(topic))).find((s) => s.name === name) ?? setting;
    setSetting(current);
    setValue(current.value);
  }
  return (
    <FormDialog
      title={`Edit ${name}`}
      submit="Save"
      done="Configuration saved"
      disabled={ineffective && !anyway}
      onClose={onClose}
      onSubmit={() => change(topic, setting, value)}
      onConflict={reload}
    >
      <TextField label="Value" mono value={value} onChange={setValue} hint={readableValue(name, value)} />
      {ineffective ? (
        <>
          <Notice tone="warn" title={`${name} has no effect on this topic`}>
            The topic is only compacted. Age and size delete records once <code>cleanup.policy</code> is <code>compact,delete</code>.
          </Notice>
          <Checkbox label="Save it for a later change of the policy" checked={anyway} onChange={setAnyway} />
        </>
      ) : (
        decidesRetention(name) && <Notice tone="warn">{DATA_LOSS}</Notice>
      )}
    </FormDialog>
  );
}
