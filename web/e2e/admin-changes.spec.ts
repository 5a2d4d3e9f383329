import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from '@playwright/test';
import { addVersion, connectorName, createFileSource, deleteConnectors, FILE_SOURCE, recordWith, registry, worker } from './admin';
import { testChange } from './changes';
import { cli, createTopic, expect, produce, stack, test, unique } from './harness';

test.afterEach(deleteConnectors);

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const field = (page: Page, label: string) => page.getByRole('dialog').getByLabel(label, { exact: true });
const confirm = (page: Page, name: string) => field(page, `Type ${name} to confirm`).fill(name);

const shows = (read: () => Promise<string>, expected: string | RegExp) => expect.poll(read).toMatch(new RegExp(expected));

// Topics

const describeTopic = (topic: string) => () => cli('topics', ['--describe', '--topic', topic]).catch(() => 'gone');
const setRetention = async (topic: string, ms: number) => {
  await cli('configs', ['--alter', '--topic', topic, '--add-config', `retention.ms=${ms}`]);
  await shows(describeTopic(topic), `retention.ms=${ms}`);
};

async function openTopic(page: Page, tab: string) {
  const topic = unique('changed');
  await createTopic(topic, 1, ['--config', 'retention.ms=7200000']);
  await shows(describeTopic(topic), 'PartitionCount: 1');
  await page.goto(`/topics/${topic}/${tab}`);
  return topic;
}

async function createAgain(topic: string) {
  await cli('topics', ['--delete', '--topic', topic]);
  await createTopic(topic);
  await produce(topic, ['of the second user']);
}

testChange('create a topic', async (page) => {
  const topic = unique('created');
  await page.goto('/topics');
  await click(page, 'Create topic');
  await field(page, 'Name').fill(topic);
  await field(page, 'Partitions').fill('2');
  return {
    submit: 'Create',
    applied: () => shows(describeTopic(topic), 'PartitionCount: 2'),
    interfere: () => createTopic(topic, 3),
    untouched: () => shows(describeTopic(topic), 'PartitionCount: 3'),
  };
});

testChange('delete a topic', async (page) => {
  const topic = await openTopic(page, 'partitions');
  await click(page, 'Delete topic');
  await confirm(page, topic);
  return {
    submit: 'Delete',
    refreshes: true,
    applied: () => shows(describeTopic(topic), 'gone'),
    interfere: () => createAgain(topic),
    untouched: () => shows(describeTopic(topic), 'PartitionCount: 1'),
  };
});

testChange('delete a topic’s records', async (page) => {
  const topic = await openTopic(page, 'partitions');
  const start = () => cli('get-offsets', ['--topic', topic, '--time', 'earliest']);
  await produce(topic, ['one', 'two']);
  await click(page, 'Delete records');
  await confirm(page, topic);
  return {
    submit: 'Delete',
    refreshes: true,
    applied: () => shows(start, ':0:2'),
    interfere: () => createAgain(topic),
    untouched: () => shows(start, ':0:0'),
  };
});

testChange('add partitions', async (page) => {
  const topic = await openTopic(page, 'partitions');
  await click(page, 'Add partitions');
  await field(page, 'New number of partitions').fill('5');
  const hasTwo = () => shows(describeTopic(topic), 'PartitionCount: 2');
  return {
    submit: 'Add',
    refreshes: true,
    applied: () => shows(describeTopic(topic), 'PartitionCount: 5'),
    interfere: () => cli('topics', ['--alter', '--topic', topic, '--partitions', '2']).then(hasTwo),
    untouched: hasTwo,
  };
});

testChange('edit a topic’s key', async (page) => {
  const topic = await openTopic(page, 'configuration');
  await click(page, 'Edit retention.ms');
  await field(page, 'Value').fill('3600000');
  return {
    submit: 'Save',
    refreshes: true,
    applied: () => shows(describeTopic(topic), 'retention.ms=3600000'),
    interfere: () => setRetention(topic, 9000000),
    untouched: () => shows(describeTopic(topic), 'retention.ms=9000000'),
  };
});

testChange('reset a topic’s key', async (page) => {
  const topic = await openTopic(page, 'configuration');
  await click(page, 'Reset retention.ms');
  return {
    submit: 'Reset',
    refreshes: true,
    applied: () => shows(describeTopic(topic), /Configs:(?!.*retention.ms)/),
    interfere: () => setRetention(topic, 9000000),
    untouched: () => shows(describeTopic(topic), 'retention.ms=9000000'),
  };
});

// Schemas

const hasVersions = (subject: string, versions: number[] | undefined) => async () =>
  expect(await registry('GET', `/subjects/${subject}/versions`)).toEqual(versions);

async function openSubject(page: Page) {
  const subject = unique('changed');
  await addVersion(subject, 'a');
  await addVersion(subject, 'a', 'b');
  await page.goto(`/schemas/${subject}`);
  return { subject, third: { refreshes: true, interfere: () => addVersion(subject, 'c'), untouched: hasVersions(subject, [1, 2, 3]) } };
}

testChange('register a subject', async (page) => {
  const subject = unique('created');
  await page.goto('/schemas');
  await click(page, 'Register schema');
  await field(page, 'Subject').fill(subject);
  await field(page, 'Schema').fill(recordWith('a'));
  return {
    submit: 'Register',
    applied: hasVersions(subject, [1]),
    interfere: () => addVersion(subject, 'b'),
    untouched: hasVersions(subject, [1]),
  };
});

testChange('register a version', async (page) => {
  const { subject, third } = await openSubject(page);
  await click(page, 'New version');
  await field(page, 'Schema').fill(recordWith('a', 'b', 'd'));
  return { submit: 'Register', applied: hasVersions(subject, [1, 2, 3]), ...third };
});

testChange('delete a version', async (page) => {
  const { subject, third } = await openSubject(page);
  await click(page, 'Delete version');
  return { submit: 'Delete', applied: hasVersions(subject, [1]), ...third };
});

testChange('delete a subject', async (page) => {
  const { subject, third } = await openSubject(page);
  await click(page, 'Delete subject');
  await confirm(page, subject);
  return { submit: 'Delete', applied: hasVersions(subject, undefined), ...third };
});

testChange('change the compatibility', async (page) => {
  const { subject } = await openSubject(page);
  const hasLevel = (compatibilityLevel: string) => async () =>
    expect(await registry('GET', `/config/${subject}`)).toMatchObject({ compatibilityLevel });
  await click(page, 'Change compatibility');
  await field(page, 'Level').selectOption('NONE');
  return {
    submit: 'Save',
    refreshes: true,
    applied: hasLevel('NONE'),
    interfere: () => registry('PUT', `/config/${subject}`, { compatibility: 'FULL' }),
    untouched: hasLevel('FULL'),
  };
});

// Connectors

const configOf = (name: string) => worker('GET', `/connectors/${name}/config`);
const hasState = (name: string, state: string) =>
  expect.poll(() => worker('GET', `/connectors/${name}/status`)).toMatchObject({ connector: { state } });

/** A second user's new configuration, after which the connector stays in a state. */
const reconfigured = (name: string, state = 'RUNNING') => ({
  interfere: () => worker('PATCH', `/connectors/${name}/config`, { 'batch.size': '7' }),
  async untouched() {
    expect(await configOf(name)).toMatchObject({ 'batch.size': '7' });
    await hasState(name, state);
  },
});

testChange('create a connector', async (page) => {
  const name = connectorName();
  const config = { name, 'connector.class': FILE_SOURCE, topic: name, file: join(stack().dir, `${name}.txt`) };
  await page.goto(`/connectors?view=new&class=${FILE_SOURCE}`);
  await click(page, 'Edit as JSON');
  await page.getByLabel('Configuration as JSON').fill(JSON.stringify(config));
  return {
    submit: 'Create connector',
    applied: async () => expect(await configOf(name)).toMatchObject(config),
    interfere: () => worker('PUT', `/connectors/${name}/config`, { ...config, topic: 'other' }),
    untouched: async () => expect(await configOf(name)).toMatchObject({ topic: 'other' }),
  };
});

testChange('edit a connector', async (page) => {
  const { name } = await createFileSource();
  await page.goto(`/connectors/${name}/config`);
  await page.getByLabel('topic *').fill('edited');
  return {
    submit: 'Save and restart tasks',
    refreshes: true,
    applied: async () => expect(await configOf(name)).toMatchObject({ topic: 'edited' }),
    ...reconfigured(name),
  };
});

testChange('delete a connector', async (page) => {
  const { name } = await createFileSource();
  await page.goto(`/connectors/${name}`);
  await click(page, 'Delete connector');
  await confirm(page, name);
  return { submit: 'Delete', refreshes: true, applied: async () => expect(await configOf(name)).toBeUndefined(), ...reconfigured(name) };
});

for (const [submit, from, to] of [
  ['Pause', 'RUNNING', 'PAUSED'],
  ['Stop', 'RUNNING', 'STOPPED'],
  ['Resume', 'PAUSED', 'RUNNING'],
] as const) {
  testChange(`a connector’s ${submit}`, async (page) => {
    const { name } = await createFileSource();
    if (from === 'PAUSED') await worker('PUT', `/connectors/${name}/pause`);
    await page.goto(`/connectors/${name}`);
    await expect(page.getByRole('button', { name: submit })).toBeVisible();
    return { submit, applied: () => hasState(name, to), ...reconfigured(name, from) };
  });
}

for (const submit of ['Restart', 'Restart failed', 'Restart task 0']) {
  testChange(`a connector’s ${submit}`, async (page) => {
    const { name, file } = await createFileSource();
    const taskIs = (state: string) => expect.poll(() => worker('GET', `/connectors/${name}/status`)).toMatchObject({ tasks: [{ state }] });
    // A line that is not UTF-8 fails the task, which runs again only after a restart.
    writeFileSync(file, Buffer.from([0xff, 0x0a]));
    await taskIs('FAILED');
    writeFileSync(file, '');
    await page.goto(`/connectors/${name}`);
    await expect(page.getByRole('button', { name: 'Restart failed' })).toBeVisible();
    const second = reconfigured(name);
    return {
      submit,
      applied: () => taskIs('RUNNING'),
      interfere: second.interfere,
      async untouched() {
        await expect(page.getByText(`The configuration of ${name} has changed`)).toBeVisible();
        await second.untouched();
      },
    };
  });
}

// Access

const aclsOf = (principal: string) => async () =>
  `[${
    (await cli('acls', ['--list', '--principal', principal]))
      .match(/(?<=operation=)\w+/g)
      ?.toSorted()
      .join() ?? ''
  }]`;
const allow = (principal: string, operation: string) =>
  cli('acls', ['--add', '--allow-principal', principal, '--operation', operation, '--topic', 't']);

testChange('add ACLs', async (page) => {
  const principal = unique('User:added');
  const reads = () => shows(aclsOf(principal), /\[READ]/);
  await page.goto(`/acls?principal=${principal}`);
  await click(page, 'Add ACLs');
  await field(page, 'Rights of').selectOption('custom');
  await field(page, 'Resource name').fill('t');
  await field(page, 'Read').check();
  return {
    submit: 'Add',
    applied: reads,
    interfere: () => allow(principal, 'Read').then(reads),
    untouched: () => expect(page.getByRole('alert')).toContainText('nothing was added').then(reads),
  };
});

testChange('delete ACLs', async (page) => {
  const principal = unique('User:deleted');
  const hasBoth = () => shows(aclsOf(principal), /\[ALL,READ]/);
  await allow(principal, 'Read');
  await page.goto(`/acls?principal=${principal}`);
  await click(page, `Delete ACLs of ${principal} on t`);
  return {
    submit: 'Delete',
    refreshes: true,
    applied: () => shows(aclsOf(principal), /\[]/),
    interfere: () => allow(principal, 'All').then(hasBoth),
    untouched: hasBoth,
  };
});

const alterUser = (name: string, ...args: string[]) => cli('configs', ['--alter', '--user', name, ...args]);
const describeUser = (name: string) => () => cli('configs', ['--describe', '--user', name]);
const addCredential = (name: string, bits: number) => alterUser(name, '--add-config', `SCRAM-SHA-${bits}=[iterations=5000,password=first]`);
const NO_CREDENTIAL = /^(?!.*SCRAM-SHA)/s;

async function fillPassword(page: Page) {
  await field(page, 'New password').fill('correct horse');
  await field(page, 'Repeat the password').fill('correct horse');
}

async function openUser(page: Page) {
  const name = unique('changed');
  await addCredential(name, 256);
  await page.goto(`/users?q=${name}`);
  return name;
}

testChange('create a user', async (page) => {
  const name = unique('created');
  const isOthers = () => shows(describeUser(name), /are SCRAM-SHA-256=iterations=5000\n/);
  await page.goto('/users');
  await click(page, 'Create user');
  await field(page, 'Name').fill(name);
  await fillPassword(page);
  return {
    submit: 'Create',
    applied: () => shows(describeUser(name), 'SCRAM-SHA-512'),
    interfere: () => addCredential(name, 256).then(isOthers),
    untouched: isOthers,
  };
});

testChange('change a password', async (page) => {
  const name = await openUser(page);
  const isDeleted = () => shows(describeUser(name), NO_CREDENTIAL);
  await click(page, `Change the password of ${name}`);
  await fillPassword(page);
  // Kafka reveals nothing of a password, so a new mechanism shows the change.
  await field(page, 'SCRAM-SHA-512').check();
  return {
    submit: 'Change',
    refreshes: true,
    applied: () => shows(describeUser(name), 'SCRAM-SHA-512'),
    interfere: () => alterUser(name, '--delete-config', 'SCRAM-SHA-256').then(isDeleted),
    untouched: isDeleted,
  };
});

testChange('delete a user', async (page) => {
  const name = await openUser(page);
  const hasBoth = () => shows(describeUser(name), /SCRAM-SHA-256.*SCRAM-SHA-512/);
  await click(page, `Delete ${name}`);
  await confirm(page, name);
  return {
    submit: 'Delete',
    refreshes: true,
    applied: () => shows(describeUser(name), NO_CREDENTIAL),
    interfere: () => addCredential(name, 512).then(hasBoth),
    untouched: hasBoth,
  };
});

const hasRate = (name: string, rate: number) => () => shows(describeUser(name), `producer_byte_rate=${rate}`);
const setRate = (name: string, rate: number) => alterUser(name, '--add-config', `producer_byte_rate=${rate}`).then(hasRate(name, rate));
const otherRate = (name: string) => ({ refreshes: true, interfere: () => setRate(name, 3000), untouched: hasRate(name, 3000) });

async function openQuota(page: Page) {
  const name = unique('limited');
  await setRate(name, 1000);
  await page.goto(`/quotas?q=${name}`);
  return name;
}

testChange('add a quota', async (page) => {
  const name = unique('limited');
  await page.goto('/quotas');
  await click(page, 'Add quota');
  await field(page, 'User').fill(name);
  await field(page, 'Produce').fill('2000');
  return { submit: 'Save', applied: hasRate(name, 2000), ...otherRate(name) };
});

testChange('edit a quota', async (page) => {
  const name = await openQuota(page);
  await click(page, `Edit the quota of user ${name}`);
  await field(page, 'Produce').fill('2000');
  return { submit: 'Save', applied: hasRate(name, 2000), ...otherRate(name) };
});

testChange('delete a quota', async (page) => {
  const name = await openQuota(page);
  await click(page, `Delete the quota of user ${name}`);
  return { submit: 'Delete', applied: () => shows(describeUser(name), /^(?!.*producer_byte_rate)/s), ...otherRate(name) };
});
