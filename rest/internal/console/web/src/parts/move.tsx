import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { t } from '../lib/language';
import { Dialog, Input, Select, tell } from './basics';

/**
 * MoveDialog moves the offsets of a connector or a group. It first shows what a dry run would do. move gets earliest,
 * latest, a time, or one of the other options, and returns what there is to show.
 */
export function MoveDialog(props: {
  text: string;
  otherOptions?: [string, string][];
  move(to: string, isDryRun: boolean): Promise<ComponentChildren>;
}) {
  const [choice, setChoice] = useState('earliest');
  const [time, setTime] = useState('');
  const [preview, setPreview] = useState<{ of: string; content: ComponentChildren }>();
  const to = choice === 'time' && time ? new Date(time).toISOString() : choice;
  const isPreviewed = preview?.of === to;

  async function submit() {
    if (!isPreviewed) {
      setPreview({ of: to, content: await props.move(to, true) });
      return false;
    }
    await props.move(to, false);
    tell(t('The offsets were moved.'));
  }

  return (
    <Dialog
      title={t('Move the offsets')}
      action={isPreviewed ? t('Move') : t('Preview')}
      danger={isPreviewed}
      onSubmit={submit}
    >
      <p>{props.text}</p>
      <Select
        label={t('Move to')}
        value={choice}
        onChange={setChoice}
        options={[
          ['earliest', t('The beginning')],
          ['latest', t('The end')],
          ['time', t('A time')],
          ...(props.otherOptions ?? []),
        ]}
      />
      {choice === 'time' && (
        <Input label={t('Local time')} type="datetime-local" required value={time} onChange={setTime} />
      )}
      {isPreviewed && (
        <div class="preview" tabIndex={0}>
          {preview.content}
        </div>
      )}
    </Dialog>
  );
}
