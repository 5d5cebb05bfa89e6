// The steps in which a pipeline is created or edited. They all change one draft of its file, which is stored only at the end.
import { useEffect, useRef, useState } from 'preact/hooks';
import { call, messageOf, path } from '../lib/api';
import { t, type Text } from '../lib/language';
import { nameLike, type PipelineFile, type Plan } from '../lib/pipeline';
import { usePoll } from '../lib/poll';
import { go, link, setParameters } from '../lib/route';
import { featuresOf } from '../lib/systems';
import type { Page, Plugin } from '../lib/types';
import { Action, Card, Dialog, Input, Loaded, Notice, open, Select, tell, Title } from '../parts/basics';
import { preview } from './pipeline/actions';
import { AddressFields, kindOf } from './wizard/address';
import { PlanStep } from './wizard/plan';
import { TablesStep } from './wizard/tables';
import { TargetsStep } from './wizard/targets';

const steps: Text[] = ['Source', 'Tables and masks', 'Targets', 'Plan'];
const [sourceStep, tablesStep, targetsStep, planStep] = steps.keys();

export const NewPipelinePage = () => <Wizard />;

export function EditPipelinePage({ name }: { name: string }) {
  const stored = usePoll<PipelineFile>(path`/pipelines/${name}`);

  // A later response must not replace the file that the draft began with.
  const first = useRef<PipelineFile>(undefined);
  first.current ??= stored.data;
  return first.current ? <Wizard stored={first.current} /> : <Loaded from={stored}>{() => null}</Loaded>;
}

/** nameIn returns the database or the last folder that a URL names. What follows a slash in a password must not become the name. */
const nameIn = (url: string) => nameLike(url.match(/:\/\/[^/]*(?:\/[^/?@]*)*\/([^/?@]*)(?:\?[^@]*)?$/)?.[1]);

const planOf = (file: PipelineFile) => call<Plan>('POST', path`/pipelines/${file.name}/plan`, file);

function Wizard({ stored }: { stored?: PipelineFile }) {
  const plugins = usePoll<Page<Plugin>>('/api/v1/plugins');
  const [file, setFile] = useState<PipelineFile>(stored ?? { name: '', source: { url: '' }, targets: {} });
  const [step, setStep] = useState(sourceStep);
  const [catalog, setCatalog] = useState<Plan>(); // all tables of the source, whatever the rules are
  const [plan, setPlan] = useState<Plan>();
  const [error, setError] = useState('');
  const [isBusy, setBusy] = useState(false);
  const [revision, setRevision] = useState(0); // it grows when the whole draft is replaced
  useEffect(() => setError(''), [file]);

  const kindsOf = (type: string) =>
    plugins.data?.items.flatMap((plugin) => (plugin.type === type && plugin.pipeline_kinds) || []) ?? [];
  const sourceKind = kindOf(kindsOf('source'), file.source.url);
  const [firstSource] = [...Object.values(file.sources ?? {}), file.source];
  const ofSource = featuresOf(kindOf(kindsOf('source'), firstSource.url || 'kafka://'), firstSource); // a connector has no URL

  function show(step: number) {
    setStep(step);
    setError('');
    setParameters({ q: '', offset: '' });
    scrollTo(0, 0);
  }

  async function readCatalog() {
    // The other keys stay, since the server refuses an edit that removes mask_secret.
    const found = await planOf({ ...file, tables: undefined, documents: undefined, targets: {} });
    if (!stored && found.exists) throw new Error(t('This name is taken.'));

    // A problem may be about a table that the rules will leave out, so only one that hides all tables stops the user here.
    if (found.problems && !found.tables.length)
      throw new Error(found.problems.map(({ message }) => message).join('\n'));
    setCatalog(found);
  }

  // The warnings in the response are not shown, since the plan has them.
  async function save() {
    const address = path`/pipelines/${file.name}`;
    if (stored && JSON.stringify(await call('GET', address)) !== JSON.stringify(stored)) {
      throw new Error(t('Somebody else has changed {keys} meanwhile. Reload the page.', { keys: file.name }));
    }

    await (stored ? call('PUT', address, file) : call('POST', '/pipelines', file));
    tell(stored ? t('Done.') : t('{name} was created.', { name: file.name }));
    go(link('pipelines', file.name));
  }

  async function advance() {
    if (step === planStep) return save();
    if (step === sourceStep) await readCatalog();
    if (step === tablesStep && file.tables?.length === 0 && !file.documents)
      throw new Error(t('Select at least one table.'));
    if (step === targetsStep) setPlan(await planOf(file));
    show(step + 1);
  }

  async function submit(event: Event) {
    event.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setError('');
    await advance().catch((error) => setError(messageOf(error)));
    setBusy(false);
  }

  function replaceFile(edited: PipelineFile) {
    if (stored && edited.name !== stored.name) throw new Error(t('A pipeline cannot be renamed.'));
    setFile(edited);
    setRevision(revision + 1);
    const hasSameSource = edited.name === file.name && JSON.stringify(edited.source) === JSON.stringify(file.source);
    show(hasSameSource ? Math.min(step, targetsStep) : sourceStep);
  }

  function setSource(url: string) {
    const followsURL = !stored && file.name === nameIn(file.source.url);
    const kind = kindOf(kindsOf('source'), url.trim());
    const changes =
      stored || kind === sourceKind ? {} : { changes: kind && !kind.features ? 'poll' : undefined, every: undefined };
    setFile({
      ...file,
      name: followsURL ? nameIn(url.trim()) : file.name,
      source: { ...file.source, ...changes, url: url.trim() },
    });
  }

  const sourceFields = (
    <Card title={t('Source')}>
      <div class="fields">
        <Loaded from={plugins}>
          {() => (
            <AddressFields
              label={t('Source URL')}
              kinds={kindsOf('source')}
              url={file.source.url}
              onChange={setSource}
            />
          )}
        </Loaded>
        <div class="row">
          {!stored && (
            <Input label={t('Name')} value={file.name} onChange={(name) => setFile({ ...file, name })} required />
          )}
          {sourceKind?.polled_features && (
            <Select
              label={t('Changes')}
              value={file.source.changes === 'poll' ? 'poll' : ''}
              onChange={(value) =>
                setFile({ ...file, source: { ...file.source, changes: value || undefined, every: undefined } })
              }
              options={[
                ['', t('log: the binlog or WAL')],
                ['poll', t('poll: needs only SELECT')],
              ]}
              disabled={Boolean(stored) || (!sourceKind.features && file.source.changes === 'poll')}
            />
          )}
          {ofSource.includes('every') && (
            <Input
              label={t('Poll every')}
              placeholder="1m"
              value={file.source.every ?? ''}
              onChange={(every) => setFile({ ...file, source: { ...file.source, every: every.trim() || undefined } })}
            />
          )}
          {(file.source.replica_identity || ofSource.includes('replica_identity')) && (
            <Select
              label={t('Tables without a key')}
              value={file.source.replica_identity === 'auto' ? 'auto' : ''}
              onChange={(value) =>
                setFile({ ...file, source: { ...file.source, replica_identity: value || undefined } })
              }
              options={[
                ['', t('manual: pause them')],
                ['auto', t('auto: set their identity')],
              ]}
              hint={t('With replica_identity: auto, Penstock gives them REPLICA IDENTITY FULL.')}
            />
          )}
        </div>
        {stored && <small>{t('[hidden] stands for a stored secret. Leave it to keep the secret.')}</small>}
      </div>
    </Card>
  );

  return (
    <>
      <Title
        text={stored ? t('Edit') : t('New pipeline')}
        parent={stored ? [stored.name, link('pipelines', stored.name)] : [t('Pipelines'), link('pipelines')]}
      >
        {step === planStep && file.documents && (
          <Action onClick={() => preview(file.name, file)}>{t('Preview')}</Action>
        )}
        <Action onClick={() => open(<FileDialog file={file} onChange={replaceFile} />)}>{t('Edit as JSON')}</Action>
      </Title>
      <ol class="steps">
        {steps.map((text, i) => (
          <li aria-current={i === step ? 'step' : undefined}>
            <button disabled={i > step || isBusy} onClick={() => show(i)}>
              {t(text)}
            </button>
          </li>
        ))}
      </ol>

      <form class="wizard" key={revision} onSubmit={submit}>
        {step === sourceStep && sourceFields}
        {step === tablesStep && <TablesStep file={file} stored={stored} catalog={catalog!} onChange={setFile} />}
        {step === targetsStep && (
          <TargetsStep file={file} stored={stored} kinds={kindsOf('sink')} ofSource={ofSource} onChange={setFile} />
        )}
        {step === planStep && <PlanStep plan={plan!} />}

        <div class="bar">
          {error && (
            <Notice tone="bad">
              <p class="sentence">{error}</p>
            </Notice>
          )}
          <span role="status">{isBusy ? t('Checking…') : t('Nothing is changed before the last step.')}</span>
          <div class="actions">
            {step > sourceStep && <Action onClick={() => isBusy || show(step - 1)}>{t('Back')}</Action>}
            <button class="primary" aria-disabled={isBusy}>
              {step < planStep ? t('Continue') : stored ? t('Save') : t('Create')}
            </button>
          </div>
        </div>
      </form>
    </>
  );
}

/** FileDialog edits the whole draft, for the keys that have no field. */
function FileDialog({ file, onChange }: { file: PipelineFile; onChange(file: PipelineFile): void }) {
  const [text, setText] = useState(JSON.stringify(file, null, 2));

  return (
    <Dialog title={t('Edit as JSON')} action={t('Apply to the form')} onSubmit={async () => onChange(parseFile(text))}>
      <textarea
        aria-label={t('Edit as JSON')}
        rows={20}
        spellcheck={false}
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
      />
    </Dialog>
  );
}

/** parseFile checks the keys that the forms read, and turns single texts into lists. The server checks the rest. */
function parseFile(text: string): PipelineFile {
  const file = JSON.parse(text);
  const rules = file?.tables ?? [];
  const targets: { url?: unknown; tables?: unknown; adopt?: unknown }[] = Object.values(file?.targets ?? {});
  const hasURLs = [file?.source, ...targets].every((side) => typeof side?.url === 'string');
  const hasRules = Array.isArray(rules) && rules.every((rule) => typeof rule?.match === 'string');
  if (typeof file?.name !== 'string' || !hasURLs || !hasRules) {
    throw new Error(t('The file needs a name, a url for the source and each target, and a match for each rule.'));
  }

  const listOf = (value: unknown) => (value === true ? ['*'] : value ? [value].flat() : undefined);
  for (const rule of rules) rule.exclude = listOf(rule.exclude);
  for (const target of targets) Object.assign(target, { tables: listOf(target.tables), adopt: listOf(target.adopt) });
  return { ...file, targets: file.targets ?? {} };
}
