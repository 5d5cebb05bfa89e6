// One user's afternoon, with the keyboard alone. Each test builds on those before it.
import assert from 'node:assert/strict';
import { after, test as plainTest } from 'node:test';
import { api, database, eventually, inspect, keyboardOf, launch, openPage, server } from './browser.js';

const browser = await launch();
const { page, errors } = await openPage(browser);
const keyboard = keyboardOf(page);
after(() => browser.close());

let hasFailed = false;
function test(name, steps) {
  plainTest(name, async (t) => {
    if (hasFailed) return t.skip();
    try {
      await steps(t);
      assert.deepEqual(errors.splice(0), []);
    } catch (error) {
      hasFailed = true;
      t.diagnostic(await page.locator('body').innerText());
      throw error;
    }
  });
}

const see = (text) => page.getByText(text).filter({ visible: true }).first().waitFor();
const health = (text) => page.locator('.title .badge', { hasText: text }).waitFor({ timeout: 60_000 });
const visit = (address) => page.goto(`${server}/ui/#/${address}`);
const countIn = (table) => () => database('target', `SELECT count(*) FROM ${table}`);

/** createConnector chooses Create again if the console first shows warnings. */
async function createConnector() {
  await keyboard.button('Create');
  const warned = page.getByText('Nothing was created yet.');
  await warned.or(page.locator('.title .badge')).first().waitFor();
  if (await warned.count()) await keyboard.button('Create');
}

const sink = 'shop-to-jdbc';
const uglyName = '<img src=x onerror=alert(1)> a/b?c#d % שלום ' + 'long'.repeat(35);

test('a wrong password is refused, and the right one leads to an empty console', async () => {
  await keyboard.type('User', 'admin');
  await keyboard.type('Password', 'wrong');
  await keyboard.button('Log in');
  await see('the credentials are not valid');
  assert.match(errors.splice(0).join(), /401/);
  await inspect(page, 'login');

  await keyboard.type('Password', 'admin-password');
  await keyboard.button('Log in');
  await see('There are no pipelines or connectors yet.');
  await inspect(page, 'empty');
});

test('a source is made with the form, which shows a problem at its field', async () => {
  await keyboard.link('Create the first connector');
  await inspect(page, 'gallery');
  await keyboard.link(/^mysql/);
  const settings = {
    name: 'shop',
    'database.hostname': '127.0.0.1',
    'database.port': process.env.SOURCE_PORT,
    'database.user': 'penstock',
    'database.password': 'wrong',
    'topic.prefix': 'shop',
    'database.include.list': 'shop',
  };
  for (const [key, value] of Object.entries(settings)) await keyboard.type(key, value);
  await keyboard.button('Test connection');
  await page
    .locator('.field:has([aria-invalid=true])', { hasText: /denied/i })
    .first()
    .waitFor();
  await inspect(page, 'form');

  await keyboard.type('database.password', 'penstock');
  await keyboard.button('Test connection');
  await see(/No problem was found|It works/);
  await keyboard.button('Create');
  await health('Healthy');
  await see('shop.shop.orders');
});

test('a sink needs only its database, and the rows arrive', async () => {
  await keyboard.link('Add a sink for these topics');
  await keyboard.link(/^jdbc-sink/);
  await keyboard.type('connection.url', `jdbc:postgresql://127.0.0.1:${process.env.TARGET_PORT}/postgres`);
  await keyboard.type('connection.user', 'postgres');
  await keyboard.type('connection.password', 'secret');
  await keyboard.check(/^Continue after a record that fails/);
  await createConnector();

  await health('Healthy');
  await see('1,006');
  await eventually(countIn('shop_shop_orders'), '1000');
});

test('the topics that a connector keeps for itself name it', async () => {
  for (const topic of ['shop.schema-history', 'shop-signal']) {
    await api('POST', `/api/v1/topics/${topic}`, {}).catch(() => {}); // the source may have created it
    await visit(`topics/${topic}/connectors`);
    await page.getByRole('table').getByRole('link', { name: 'shop', exact: true }).waitFor();
  }
});

test('a sink follows changes whatever transforms its source has', async () => {
  const draftAfter = async (type, plugin) => {
    const config = { ...(await api('GET', '/connectors/shop/config')), 'database.password': 'penstock' };
    const own = { name: 'other', 'topic.prefix': 'other', transforms: 'a', 'transforms.a.type': type };
    await api('POST', '/connectors', { name: 'other', initial_state: 'STOPPED', config: { ...config, ...own } });
    await visit(`new/${plugin}?for=other`);
    await page.getByText('JSON', { exact: true }).click();
    const draft = JSON.parse(await page.locator('textarea.json').inputValue());
    await visit('connectors');
    await api('DELETE', '/connectors/other');
    return draft.config ?? draft;
  };

  const jdbc = await draftAfter('ExtractNewRecordState', 'jdbc-sink');
  const ofRows = await draftAfter('ExtractNewRecordState', 'elasticsearch');
  const ofEnvelopes = await draftAfter('TimestampRouter', 'elasticsearch');

  assert.deepEqual([jdbc['delete.enabled'], jdbc['topics.regex']], ['true', 'other\\..+\\..+']);
  assert.deepEqual([ofRows['behavior.on.null.values'], ofRows.transforms], ['DELETE', undefined]);
  assert.deepEqual([ofEnvelopes.transforms, ofEnvelopes['topics.regex']], ['unwrap', undefined]);
});

test('the form promises no dead letters without a topic for them', async () => {
  await visit('new');
  await keyboard.type(
    'JSON or properties of Kafka Connect or Debezium',
    'name=x\nconnector.class=blackhole\nerrors.tolerance=all',
  );
  await keyboard.button('Continue');
  await see('Records that fail are dropped');

  await keyboard.check(/^Continue after a record that fails/);

  await page.getByText('Records that fail are dropped').waitFor({ state: 'detached' });
  await visit('connectors');
});

test('a pasted configuration becomes a connector', async () => {
  const config = {
    'connector.class': 'datagen',
    'kafka.topic': 'clicks',
    quickstart: 'orders',
    'records.per.second': 2000,
  };
  const paste = 'JSON or properties of Kafka Connect or Debezium';
  await keyboard.keys('g', 'n');
  await keyboard.type(paste, '{"name": "clicks",\n "config": }');
  await keyboard.button('Continue');
  await page.getByRole('alert').waitFor();

  await keyboard.type(paste, JSON.stringify({ name: uglyName, config }));
  await keyboard.button('Continue');
  await createConnector();
  await health('Healthy');

  await keyboard.keys('g', 'n');
  await keyboard.type(
    paste,
    '# a comment\nname=drain\ntasks.mux=2\nconnector.class = blackhole\ntopics.regex: cli\\\n  cks\\\\w*\n',
  );
  await keyboard.button('Continue');
  await keyboard.button('Create');
  await see(/did you mean tasks.max/i);
  await keyboard.button('Create');
  await health('Has warnings'); // of the mistyped setting
  assert.equal((await api('GET', '/connectors/drain/config'))['topics.regex'], 'clicks\\w*');
});

test('a database that is gone is named within 3 seconds, and the source goes on when it is back', async (t) => {
  await keyboard.keys('g', 'c');
  await keyboard.link('shop');
  await health('Healthy');

  const start = Date.now();
  await database('kill-source');
  await page.locator('main .notice', { hasText: process.env.SOURCE_PORT }).waitFor();
  const took = Date.now() - start;
  t.diagnostic(`the reason was shown after ${took} ms`);
  await inspect(page, 'waiting');

  await database('start-source');
  await database('source', "INSERT INTO shop.customers VALUES (4, 'Barbara', NULL)");
  await health('Healthy');
  await eventually(countIn('shop_shop_customers'), '4');
  assert.ok(took <= 3000);
});

test('a dead letter is shown and replayed', async () => {
  await database('target', 'ALTER TABLE shop_shop_products ADD CONSTRAINT cheap CHECK (price < 100)');
  await database('source', "INSERT INTO shop.products VALUES (4, 'Truffle', 900)");
  await keyboard.link(sink);
  await see('Show dead letters');
  await inspect(page, 'warning');
  await keyboard.link('Show dead letters');
  await keyboard.button('Show');
  await see('"Truffle"');
  await inspect(page, 'dead-letter');
  await keyboard.keys('Escape');

  await database('target', 'ALTER TABLE shop_shop_products DROP CONSTRAINT cheap');
  await keyboard.button('Replay all');
  await keyboard.button('Replay');
  await page.locator('.badge', { hasText: 'Replayed' }).waitFor();
  await eventually(countIn('shop_shop_products'), '4');
  await keyboard.button('Go to the first that waits');
  await see('All dead letters were replayed before.');
});

test('a change keeps the password, and the record that then fails can be seen and skipped', async () => {
  await keyboard.link('Configuration');
  await keyboard.check(/^Continue after a record that fails/);
  await keyboard.button('Save');
  await see('Saved.');
  await eventually(async () => (await api('GET', `/api/v1/connectors/${sink}`)).health, 'HEALTHY');

  await database('target', 'ALTER TABLE shop_shop_products ADD CONSTRAINT cheap CHECK (price < 1000)');
  await database('source', "INSERT INTO shop.products VALUES (5, 'Caviar', 5000), (6, 'Leek', 1)");
  await health('Failed');
  await inspect(page, 'failed');
  await keyboard.link('Show the record');
  await page.getByRole('dialog').getByText('"Caviar"').waitFor();

  await page.goBack();
  await keyboard.button('Skip the record');
  await keyboard.button('Skip the record');
  await health('Has warnings'); // of the dead letter, which nobody has acknowledged
  await eventually(() => database('target', 'SELECT name FROM shop_shop_products WHERE id > 4'), 'Leek');
});

test('unsaved changes outlast a look at another tab, and a mistyped topic is named', async () => {
  await visit('new/blackhole');
  await keyboard.button('JSON');
  await keyboard.type('JSON', '{"name": "x", "connector.class": "blackhole", "topics": "shop.shop.customers,typo"}');

  await visit('topics');
  await visit('new/blackhole');
  await see('did not save');
  await keyboard.button('Test connection');

  await see(/^These topics do not exist yet: typo$/);
  await keyboard.button('Discard them');
  await page.getByText('do not exist yet').waitFor({ state: 'detached' });
});

test('a condition has only the buttons that its connector is capable of', async () => {
  const config = { 'connector.class': 'blackhole', topics: 'shop.shop.orders' };
  const drop = { transforms: 'd', 'transforms.d.type': 'ReplaceField$Value', 'transforms.d.exclude': 'note' };
  await api('PUT', '/connectors/changed/config', config);
  await eventually(async () => (await api('GET', '/connectors/changed/topics')).changed.topics.length, 1);
  await api('PUT', '/connectors/changed/config', { ...config, ...drop });

  await visit('connectors/changed');
  await see('columns-changed');
  assert.equal(await page.getByRole('button', { name: 'Rebuild the target' }).count(), 0);
  await keyboard.button('Acknowledge');
  await page.getByRole('dialog').getByRole('button', { name: 'Acknowledge' }).click();

  await page.getByText('columns-changed').waitFor({ state: 'detached' });
  await visit('connectors');
  await api('DELETE', '/connectors/changed');
});

test('a table is loaded again', async () => {
  await database('target', 'DELETE FROM shop_shop_customers');

  await visit('connectors/shop');
  await keyboard.button('Resync a table');
  await keyboard.type('Tables', 'nothing');
  await keyboard.button('Load');
  await page.getByRole('dialog').getByText('matches no captured table').waitFor();
  await keyboard.keys('Escape');
  await keyboard.button('Resync a table');
  await keyboard.button('shop.customers');
  await keyboard.button('Load');

  await see('The source has accepted the request.');
  await eventually(countIn('shop_shop_customers'), '4');
});

test('a position is moved after a preview', async () => {
  await visit('connectors/drain/position');
  await keyboard.button('Move the offsets');
  await keyboard.button('Preview');
  await see('Afterwards');
  await inspect(page, 'move');

  await keyboard.button('Move');
  await see('The offsets were moved.');
  await health('Has warnings'); // it runs again, still with its mistyped setting
});

test('a search finds one record, and shows large numbers as they are', async () => {
  await database(
    'source',
    "CREATE TABLE shop.big (id BIGINT PRIMARY KEY, t TEXT); INSERT INTO shop.big VALUES (9007199254740993, '<b>Needle</b>'), (1, 'hay')",
  );
  await eventually(countIn('shop_shop_big'), '2');

  await visit('topics/shop.shop.big');
  await keyboard.type('Text in the key, the value or a header', 'needle');
  await keyboard.button('Search');
  await see(/Scanned (\d) of \1. Found: 1/);
  await keyboard.keys('j', 'Enter');

  await page.getByRole('dialog').getByText('"id": 9007199254740993').first().waitFor();
  await inspect(page, 'record');
  await keyboard.keys('Escape');
});

test('a user who may only look sees one connector, and can change nothing', async () => {
  await visit('security');
  await keyboard.button('New user');
  await keyboard.type('Name', 'viewer');
  await keyboard.type('Password', 'viewer-password');
  await keyboard.button('Create');
  await page.getByRole('cell', { name: 'viewer' }).waitFor();
  await keyboard.button('New ACL');
  await keyboard.type('Who', 'User:viewer');
  await keyboard.keys('Tab', 'ArrowDown');
  await keyboard.type('Name', 'dra*');
  await inspect(page, 'rule');
  await keyboard.button('Create');
  await see('connector:dra*');

  const other = await openPage(browser);
  await other.page.getByLabel('User').fill('viewer');
  await other.page.getByLabel('Password').fill('viewer-password');
  await other.page.keyboard.press('Enter');
  await other.page.getByRole('navigation').getByRole('link', { name: 'Connectors' }).click();
  await other.page.getByRole('button', { name: 'All 1' }).waitFor();
  await other.page.getByRole('link', { name: 'drain' }).click();
  await other.page.getByRole('button', { name: 'Pause', disabled: true }).waitFor();
  await other.page.getByRole('button', { name: 'Log out' }).click();
  await other.page.getByRole('button', { name: 'Log in' }).waitFor();
  assert.deepEqual(
    other.errors.filter((error) => !error.includes('401')),
    [],
  );
  await other.page.close();
});

test('the owner of a connector is named, and can be removed', async () => {
  const allow = (type, name) => ({ subject: 'User:viewer', op: 'all', type, name, from: '*' });
  await api('PATCH', '/api/v1/access/rules', {
    add: [allow('connector', 'drain'), allow('plugin', '*'), allow('topic', 'clicks')],
  });
  const changed = await fetch(`${server}/connectors/drain/config`, {
    method: 'PATCH',
    headers: { Authorization: 'Basic ' + btoa('viewer:viewer-password'), 'Content-Type': 'application/json' },
    body: '{"tasks.max": "1"}',
  });
  assert.equal(changed.status, 200, await changed.text());
  await eventually(async () => (await api('GET', '/api/v1/connectors?owner=viewer')).total, 1);

  await visit('security');
  await keyboard.button('Delete');
  await see(/It owns these connectors.*drain/);
  await keyboard.keys('Escape');

  await visit('connectors/drain/config');
  await see('its owner viewer');
  await inspect(page, 'owner');
  await keyboard.button('Remove the owner');
  await keyboard.button('Remove');
  await page.getByText('its owner viewer').waitFor({ state: 'detached' });
});

test('a topic is created, changed and deleted', async () => {
  await visit('topics');
  await keyboard.button('New topic');
  await keyboard.type('Name', 'notes');
  await keyboard.button('Create');
  await see('notes');

  await visit('topics/notes/partitions');
  await keyboard.button('Add partitions');
  await keyboard.type('Partitions afterwards', '7');
  await keyboard.button('Add partitions');
  await see('Partitions: 7');

  await keyboard.button('Delete');
  await keyboard.type('Type notes to confirm', 'notes');
  await keyboard.button('Delete');
  await see('notes was deleted.');
});

test('the group of a deleted sink is moved and deleted', async () => {
  await api('PUT', '/connectors/brief/config', { 'connector.class': 'blackhole', topics: 'shop.shop.orders' });
  await eventually(async () => (await api('GET', '/api/v1/connectors/brief')).records > 0, true);
  await api('DELETE', '/connectors/brief');
  await eventually(async () => (await api('GET', '/api/v1/groups/connect-brief')).members, 0);

  await visit('groups/connect-brief');
  await keyboard.button('Move the offsets');
  await keyboard.button('Preview');
  await see('Afterwards');
  await keyboard.button('Move');
  await see('The offsets were moved.');

  await keyboard.button('Delete');
  await keyboard.type('Type connect-brief to confirm', 'connect-brief');
  await keyboard.button('Delete');
  await see('connect-brief was deleted.');
});

test('dead letters without context headers go back to their own topics', async () => {
  await api('PUT', '/connectors/mixed/config', {
    'connector.class': 'blackhole',
    topics: 'shop.shop.customers,shop.shop.products',
    'value.converter': 'org.apache.kafka.connect.json.JsonConverter',
    'errors.tolerance': 'all',
    'errors.deadletterqueue.topic.name': 'mixed.failed',
  });
  await eventually(async () => (await api('GET', '/api/v1/connectors/mixed/dlq')).items.length > 1, true);

  await visit('connectors/mixed/dead-letters');
  await keyboard.button('Replay all');
  assert.equal(await page.getByRole('dialog').getByLabel('Topic').count(), 0);
  const ids = (await api('GET', '/api/v1/connectors/mixed/dlq')).items.map(({ id }) => id);
  const { items } = await api('POST', '/api/v1/connectors/mixed/dlq/replay?dry_run=true', { ids, force: true });
  assert.deepEqual([...new Set(items.map(({ topic }) => topic))].sort(), ['shop.shop.customers', 'shop.shop.products']);

  await keyboard.keys('Escape');
  await visit('connectors');
  await api('DELETE', '/connectors/mixed');
});

test('a snapshot shows its progress by table', async () => {
  const table = (name) =>
    `CREATE TABLE large.${name} (PRIMARY KEY (id)) SELECT seq id, md5(seq) t FROM shop.seq_1_to_500000;`;
  await database('source', `CREATE DATABASE large; ${table('events')} ${table('visits')} ${table('zones')}`);
  const config = { ...(await api('GET', '/connectors/shop/config')), name: 'large', 'topic.prefix': 'large' };
  await api('PUT', '/connectors/large/config', {
    ...config,
    'database.password': 'penstock',
    'database.include.list': 'large',
  });

  await visit('connectors/large');
  await page.locator('progress[aria-label="large.events"]:not([value="0"])').waitFor();
  await inspect(page, 'snapshot');
  await page.getByText('All tables').waitFor({ state: 'detached', timeout: 60_000 });
});

test('a pipeline is made from two URLs, shows its tables, and can be paused, resynced and deleted', async () => {
  await database(
    'source',
    'CREATE DATABASE depot; CREATE TABLE depot.pallets (PRIMARY KEY (id)) SELECT seq id FROM shop.seq_1_to_7',
  );
  const row = page.getByRole('row', { name: /depot\.pallets/ });

  await visit('pipelines');
  await keyboard.button('New pipeline');
  await keyboard.button('URL');
  await keyboard.type('Source URL', `mysql://penstock:wrong@127.0.0.1:${process.env.SOURCE_PORT}/depot`);
  await keyboard.button('Continue');
  await see(/denied/i);
  await inspect(page, 'pipeline-form');

  await keyboard.type('Source URL', `mysql://penstock:penstock@127.0.0.1:${process.env.SOURCE_PORT}/depot`);
  await keyboard.button('Continue');
  await keyboard.type('Joined documents as JSON (optional)', '{"stock": {"root": "pallets"}}');
  await keyboard.button('Continue');
  await keyboard.button('URL');
  await keyboard.type('Target URL', `postgres://postgres:secret@127.0.0.1:${process.env.TARGET_PORT}/postgres`);
  await keyboard.button('Continue');
  await keyboard.button('Preview');
  await see('"id":');
  await inspect(page, 'pipeline-preview');
  await page.keyboard.press('Escape');

  await keyboard.button('Tables and masks');
  await page.getByLabel(/^Joined documents/).fill('');
  await keyboard.button('Continue');
  await see('Target 1');
  await keyboard.button('Continue');
  await keyboard.button('Create');
  await health('Streaming');
  await row.getByText('Streaming').waitFor();
  await see('postgres://postgres:[hidden]@127.0.0.1');
  await eventually(countIn('depot.pallets'), '7');
  await inspect(page, 'pipeline');

  await database('target', 'DELETE FROM depot.pallets');
  await keyboard.button('Resync');
  await keyboard.button('Resync');
  await eventually(countIn('depot.pallets'), '7');

  await keyboard.button('Pause');
  await health('Paused');
  await keyboard.button('Resume');
  await health('Streaming');
  await keyboard.link('Pipelines');
  await see('Streaming: 1');
  await inspect(page, 'pipelines');

  await keyboard.link('depot');
  await keyboard.button('Delete');
  await keyboard.type('Type depot to confirm', 'depot');
  await keyboard.button('Delete');
  await see('There are no pipelines yet.');
  assert.deepEqual(
    errors.splice(0).filter((error) => !/404.*pipelines\/depot/.test(error)),
    [],
  ); // a poll during the deletion
  assert.equal(await countIn('depot.pallets')(), '7');
});

test('data is marked as stale while the server does not answer', async () => {
  await visit('connectors');
  await see('drain');

  await page.route('**/api/**', () => {}); // no answer, and no error
  await see('What you see is from');
  await inspect(page, 'stale');
  await page.unrouteAll({ behavior: 'ignoreErrors' });

  await page.getByText('What you see is from').waitFor({ state: 'detached' });
});

test('each page is accessible in both themes and languages', async () => {
  const ofSink = ['', '/config', '/position', '/logs', '/history'].map((tab) => `connectors/${sink}${tab}`);
  const ofTopic = ['', '/partitions', '/settings', '/connectors'].map((tab) => `topics/shop.shop.orders${tab}`);
  const others = `connectors connectors/drain connectors/${encodeURIComponent(uglyName)} new new/elasticsearch topics groups
    groups/connect-${sink} schemas schemas/shop.shop.orders-value plugins plugins/datagen pipelines new-pipeline workers alerts security audit`;

  for (const look of ['light', 'dark']) {
    for (const address of ['', ...ofSink, ...ofTopic, ...others.split(/\s+/)]) {
      await visit(address);
      await page.waitForTimeout(process.env.PICTURES ? 500 : 100);
      await inspect(page, `${look}-${address.replace(/\W+/g, '-').slice(0, 40)}`);
    }
    if (look === 'light') await keyboard.button('Dark').then(() => keyboard.button('中文'));
  }
});
