import { useState } from 'react';
import { api, Checkbox, ErrorNotice, FormDialog, Row, SelectField, Table, TextField, useGet } from '../ui';
import { type Acl, aclKey, ruleColumns, typeOptions, words } from './acl';

type Operations = Record<string, { all: string[]; producer: string[]; consumer: string[] } | undefined>;

const TEMPLATES = [
  { value: 'consumer', label: 'A consumer' },
  { value: 'producer', label: 'A producer' },
  { value: 'streams', label: 'A Streams application' },
  { value: 'custom', label: 'Custom operations' },
];

const PATTERNS = [
  { value: 'LITERAL', label: 'Exact names' },
  { value: 'PREFIXED', label: 'Prefixes' },
];

export function AclDialog({ principal, onClose }: { principal: string; onClose: () => void }) {
  const query = useGet<Operations>('/api/acls/operations');
  const [form, setForm] = useState({
    template: 'consumer',
    principal,
    host: '*',
    patternType: 'LITERAL',
    permission: 'ALLOW',
    resourceType: 'TOPIC',
    name: '',
    topic: '',
    output: '',
    group: '',
    transactionalId: '',
    application: '',
  });
  const [chosen, setChosen] = useState<string[]>([]);
  const field = (key: keyof typeof form) => ({ value: form[key], onChange: (value: string) => setForm({ ...form, [key]: value }) });
  const { template, resourceType } = form;
  const available = query.data?.[resourceType]?.all ?? [];

  const rule = (type: string, name: string, operations: string[] = [], patternType = form.patternType): Acl => ({
    principal: form.principal.includes(':') ? form.principal.trim() : `User:${form.principal.trim()}`,
    host: form.host.trim(),
    permission: template === 'custom' ? form.permission : 'ALLOW',
    resourceType: type,
    // The wildcard is a literal name.
    patternType: name.trim() === '*' || type === 'CLUSTER' ? 'LITERAL' : patternType,
    name: type === 'CLUSTER' ? 'kafka-cluster' : name.trim(),
    operations,
  });
  const role = (type: string, name: string, as: 'producer' | 'consumer', patternType?: string) =>
    rule(type, name, query.data?.[type]?.[as], patternType);
  const byTemplate: Record<string, Acl[]> = {
    consumer: [role('TOPIC', form.topic, 'consumer'), role('GROUP', form.group, 'consumer')],
    producer: [role('TOPIC', form.topic, 'producer'), role('TRANSACTIONAL_ID', form.transactionalId, 'producer')],
    streams: [
      role('TOPIC', form.topic, 'consumer'),
      rule('TOPIC', form.output, ['WRITE', 'DESCRIBE']),
      rule('TOPIC', form.application.trim() && `${form.application.trim()}-`, ['ALL'], 'PREFIXED'),
      role('GROUP', form.application, 'consumer', 'LITERAL'),
      role('TRANSACTIONAL_ID', form.application.trim() && `${form.application.trim()}-`, 'producer', 'PREFIXED'),
    ],
    custom: [
      rule(
        resourceType,
        form.name,
        available.filter((op) => chosen.includes(op)),
      ),
    ],
  };
  const acls = byTemplate[template]!.filter((a) => a.name !== '' && a.operations.length > 0);

  return (
    <FormDialog
      wide
      title="Add ACLs"
      submit="Add"
      done="The ACLs were added."
      disabled={acls.length === 0}
      onClose={onClose}
      onSubmit={() => api('POST', '/api/acls', { params: { create: true }, body: acls })}
    >
      <ErrorNotice error={query.error} />
      <Row>
        <TextField label="Principal" required placeholder="User:alice" hint="User:* is everybody." {...field('principal')} />
        <TextField label="Host" required hint="An IP address, or * for any." {...field('host')} />
        <SelectField label="Rights of" options={TEMPLATES} {...field('template')} />
      </Row>
      <Row>
        {template === 'streams' && <TextField label="Application id" required {...field('application')} />}
        {template !== 'custom' && (
          <TextField label={template === 'streams' ? 'Input topic' : 'Topic'} required hint="* is every topic." {...field('topic')} />
        )}
        {template === 'streams' && <TextField label="Output topic" hint="Optional." {...field('output')} />}
        {template === 'consumer' && <TextField label="Group" required {...field('group')} />}
        {template === 'producer' && <TextField label="Transactional id" hint="Optional." {...field('transactionalId')} />}
        {template === 'custom' && (
          <>
            <SelectField
              label="Permission"
              options={['ALLOW', 'DENY'].map((value) => ({ value, label: words(value) }))}
              {...field('permission')}
            />
            <SelectField label="Resource type" options={typeOptions} {...field('resourceType')} />
            {resourceType !== 'CLUSTER' && <TextField label="Resource name" required hint="* is every resource." {...field('name')} />}
          </>
        )}
        {(template !== 'custom' || resourceType !== 'CLUSTER') && (
          <SelectField label="Match" options={PATTERNS} {...field('patternType')} />
        )}
      </Row>
      {template === 'custom' && (
        <div className="row" role="group" aria-label="Operations">
          {available.map((op) => (
            <Checkbox
              key={op}
              label={words(op)}
              checked={chosen.includes(op)}
              onChange={(on) => setChosen(on ? [...chosen, op] : chosen.filter((o) => o !== op))}
            />
          ))}
        </div>
      )}
      <Table
        label="New ACLs"
        rows={acls}
        rowKey={(a) => aclKey(a) + a.operations.join()}
        columns={ruleColumns}
        empty={<p className="muted">Fill in the fields to see the ACLs that are added.</p>}
      />
    </FormDialog>
  );
}
