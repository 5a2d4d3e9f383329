import { Badge, type Column } from '../ui';

/** Stands for one Kafka ACL for each of its operations. */
export interface Acl {
  principal: string;
  host: string;
  permission: string;
  resourceType: string;
  patternType: string;
  name: string;
  operations: string[];
}

export const RESOURCE_TYPES = ['TOPIC', 'GROUP', 'CLUSTER', 'TRANSACTIONAL_ID', 'DELEGATION_TOKEN', 'USER'];

/** Writes DESCRIBE_CONFIGS as "Describe configs". */
export const words = (name: string) => name.charAt(0) + name.slice(1).toLowerCase().replaceAll('_', ' ');

export const typeOptions = RESOURCE_TYPES.map((value) => ({ value, label: words(value) }));

export const aclKey = (a: Acl) => JSON.stringify([a.principal, a.host, a.permission, a.resourceType, a.patternType, a.name]);

export const Resource = ({ acl }: { acl: Acl }) => (
  <>
    <span className="muted">{words(acl.resourceType)}</span> <strong>{acl.name}</strong>{' '}
    {acl.patternType === 'PREFIXED' && <Badge tone="info">Prefix</Badge>}
  </>
);

export const ruleColumns: Column<Acl>[] = [
  { header: 'Permission', cell: (a) => <Badge tone={a.permission === 'ALLOW' ? 'ok' : 'bad'}>{words(a.permission)}</Badge> },
  { header: 'Resource', cell: (a) => <Resource acl={a} /> },
  { header: 'Operations', cell: (a) => a.operations.map(words).join(', ') },
];
