import { useEffect, useState } from 'preact/hooks';
import { call, mayOnCluster, path } from '../../lib/api';
import { changesOf, draftAsJSON } from '../../lib/draft';
import { t } from '../../lib/language';
import type { Polled } from '../../lib/poll';
import { go, link } from '../../lib/route';
import type { Config, Details } from '../../lib/types';
import { Action, Dialog, Loaded, Notice, open, tell } from '../../parts/basics';
import { Editor } from '../../parts/editor';

export function ConfigTab({ connector: { name, owner, rights } }: { connector: Details }) {
  const configPath = path`/connectors/${name}/config`;

  // It is read only once, since the changes are those against what the user has seen.
  const [stored, setStored] = useState<Polled<Config>>({});
  useEffect(() => {
    call<Config>('GET', configPath).then(
      (data) => setStored({ data }),
      (error) => setStored({ error }),
    );
  }, []);

  async function save(first: Config, draft: Config) {
    const changes = changesOf(first, draft);
    if (draft.name !== first.name) throw new Error(t('A connector cannot be renamed. Copy it instead.'));
    if (!Object.keys(changes).length) throw new Error(t('Nothing was changed.'));

    const byOthers = changesOf(first, await call<Config>('GET', configPath));
    const conflicts = Object.keys(changes).filter((key) => key in byOthers);
    if (conflicts.length) {
      throw new Error(
        t('Somebody else has changed {keys} meanwhile. Reload the page.', { keys: conflicts.join(', ') }),
      );
    }

    await call('PATCH', configPath, changes);
    tell(t('Saved. The tasks restart.'));
    go(link('connectors', name));
  }

  const footer = (first: Config, draft: Config) => {
    const changed = Object.keys(changesOf(first, draft));
    return (
      <>
        {changed.length > 0 && (
          <span title={changed.join('\n')}>{t('Changed settings: {count}', { count: changed.length })}</span>
        )}
        <a
          class="button"
          download={`${name}.json`}
          href={'data:application/json,' + encodeURIComponent(draftAsJSON(first))}
        >
          {t('Download')}
        </a>
      </>
    );
  };

  return (
    <Loaded from={stored}>
      {(first) => (
        <>
          {owner && <Owner owner={owner} configPath={configPath} />}
          <Editor
            first={first}
            isNew={false}
            allowed={rights.includes('alter-configs')}
            saveText={t('Save')}
            save={(draft) => save(first, draft)}
            footer={(draft) => footer(first, draft)}
          />
        </>
      )}
    </Loaded>
  );
}

function Owner({ owner, configPath }: { owner: string; configPath: string }) {
  const remove = () => call('PATCH', configPath, { 'penstock.owner': '' });
  const askToRemove = () =>
    open(
      <Dialog title={t('Remove the owner')} action={t('Remove')} danger onSubmit={remove}>
        <p>
          {t(
            'It may then use all topics and secrets that no ACL denies. Look at its configuration first. Only a super user can do this.',
          )}
        </p>
      </Dialog>,
    );

  return (
    <div class="editor">
      <Notice tone="quiet">
        <p>
          {t('It runs with the permissions of its owner {owner}, who has changed it last without being a super user.', {
            owner,
          })}
        </p>
        <div class="buttons">
          <Action allowed={mayOnCluster('alter')} onClick={askToRemove}>
            {t('Remove the owner')}
          </Action>
        </div>
      </Notice>
    </div>
  );
}
