// The fields for the URL of a source or a target. The installed plugins say which kinds there are, and which parts each has.
import { useState } from 'preact/hooks';
import { type Address, addressOf, emptyAddress, urlOf } from '../../lib/address';
import { t } from '../../lib/language';
import { schemesOf, systemOf, systemsOf } from '../../lib/systems';
import type { PipelineKind } from '../../lib/types';
import { Choice, Input, Select, toast } from '../../parts/basics';

/** kindOf returns the kind of a URL, if a plugin for it is installed. */
export const kindOf = (kinds: PipelineKind[], url: string) =>
  kinds.find(({ schemes }) => schemes.includes(url.split('://')[0].toLowerCase()));

/** keptIn returns the parts of an address that a kind has fields for. */
function keptIn({ parts }: PipelineKind, address: Address): Address {
  const kept = (part: 'user' | 'password' | 'host' | 'port') => (parts.includes(part) ? address[part] : '');
  const hasPath = parts.includes('path') || parts.includes('database');
  return {
    scheme: address.scheme,
    user: kept('user'),
    password: kept('password'),
    host: kept('host'),
    port: kept('port'),
    path: hasPath ? address.path : '',
    query: parts.some((part) => part.startsWith('query')) ? address.query : '',
  };
}

export function AddressFields(props: {
  label: string;
  kinds: PipelineKind[];
  url: string;
  onChange(url: string): void;
}) {
  const { kinds, url } = props;

  /** fieldsFor returns the fields for the URL, unless the form would hide a part of it. */
  function fieldsFor() {
    const [address, kind] = [addressOf(url), kindOf(kinds, url)];
    const isWhole = address && kind && urlOf(keptIn(kind, address)) === urlOf(address);
    return isWhole || !url ? address : undefined;
  }

  // The fields are state of their own, since a half-filled form gives no valid URL. Without them, the URL is typed.
  const [address, setAddress] = useState(fieldsFor);
  const kind = kindOf(kinds, address ? `${address.scheme}://` : url);
  const variants = schemesOf(kinds, systemOf(kinds, address?.scheme ?? ''));

  function change(changed: Address) {
    setAddress(changed);
    props.onChange(urlOf(changed));
  }

  function setScheme(scheme: string) {
    const next = kindOf(kinds, `${scheme}://`);
    const isAlike = next?.parts.includes('host') === kind?.parts.includes('host');
    change(next ? keptIn(next, { ...(isAlike ? address! : emptyAddress), scheme }) : emptyAddress);
  }

  function setView(view: string) {
    if (view === 'url') setAddress(undefined);
    else if (!address && fieldsFor()) setAddress(fieldsFor());
    else if (!address)
      toast.value = { tone: 'bad', text: t('The form has no fields for this URL. Correct or empty it first.') };
  }

  return (
    <>
      <Choice
        label={t('Enter it as')}
        value={address ? 'form' : 'url'}
        options={[
          ['form', t('Form')],
          ['url', 'URL'],
        ]}
        onChange={setView}
      />
      {address ? (
        <div class="row">
          <Select
            label={t('Kind')}
            value={systemOf(kinds, address.scheme)}
            options={[['', t('Choose…')], ...systemsOf(kinds)]}
            onChange={(system) => setScheme(schemesOf(kinds, system)[0] ?? '')}
            hint={kind ? undefined : t('Only the kinds whose plugins are installed are listed.')}
            required
          />
          {variants.length > 1 && (
            <Select
              label={t('Variant')}
              value={address.scheme}
              options={variants.map((scheme) => [scheme, `${scheme}://`])}
              onChange={setScheme}
            />
          )}
          {kind && <Parts kind={kind} address={address} onChange={change} />}
        </div>
      ) : (
        <Input
          label={props.label}
          value={url}
          onChange={props.onChange}
          hint={kind?.example ?? 'scheme://user:password@host:port/database'}
          required
        />
      )}
    </>
  );
}

function Parts({
  kind,
  address,
  onChange,
}: {
  kind: PipelineKind;
  address: Address;
  onChange(address: Address): void;
}) {
  const { parts, needs = [] } = kind;
  const example = addressOf(kind.example ?? '') ?? emptyAddress;
  const isInBucket = example.host === 'bucket';
  const parameters = parts.flatMap((part) => (part.startsWith('query.') ? part.slice('query.'.length) : []));

  // Glue has a region and an account where other kinds have a host and a database.
  const isGlue = address.scheme.endsWith('+glue');
  const hostLabel = isGlue
    ? t('Region')
    : isInBucket
      ? t('Bucket')
      : example.host === 'account'
        ? t('Account')
        : t('Host');
  const pathLabel = isGlue ? t('Account') : parts.includes('database') ? t('Database') : t('Path');
  const isRelative = !parts.includes('host') && /^[^/]/.test(address.path);

  const field = (part: keyof Address) => ({
    value: address[part],
    required: needs.includes(part),
    onChange: (value: string) =>
      onChange({ ...address, [part]: part === 'host' || part === 'port' ? value.trim() : value }),
  });

  return (
    <>
      {parts.includes('host') && <Input label={hostLabel} {...field('host')} />}
      {parts.includes('port') && <Input label={t('Port')} placeholder={t('Default')} {...field('port')} />}
      {(parts.includes('path') || parts.includes('database')) && (
        <Input
          label={pathLabel}
          {...field('path')}
          required={needs.includes('path') || needs.includes('database')}
          placeholder={parts.includes('database') ? undefined : example.path}
          problem={isRelative ? t('The path must begin with /.') : undefined}
        />
      )}
      {parts.includes('user') && <Input label={isInBucket ? t('Access key') : t('User')} {...field('user')} />}
      {parts.includes('password') && (
        <Input
          label={isInBucket ? t('Secret key') : t('Password')}
          type="password"
          autocomplete="new-password"
          {...field('password')}
        />
      )}
      {(parameters.length > 0 || parts.includes('query')) && (
        <Input
          label={t('Parameters (optional)')}
          placeholder={example.query || 'name=value&name=value'}
          hint={parameters.join(', ')}
          {...field('query')}
        />
      )}
    </>
  );
}
