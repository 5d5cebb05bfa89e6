package sink

import (
	"context"
	"errors"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
	"github.com/penstockio/penstock/connectors/sql/sink/internal/naming"
	"github.com/penstockio/penstock/connectors/sql/sink/internal/offsets"
	"github.com/penstockio/penstock/internal/settingname"
)

const (
	validateTimeout = 9 * time.Second

	// maxCheckedTopics bounds the tables that are looked at.
	maxCheckedTopics = 100
)

// validate checks a configuration against its database, and changes nothing there.
func validate(ctx context.Context, cfg Config) error {
	ctx, cancel := context.WithTimeout(ctx, validateTimeout)
	defer cancel()

	if cfg.IsEnabled {
		return sqltarget.Validate(ctx, cfg.forReplicas())
	}

	s, settingsErr := newSettings(cfg)
	s.shape = connectapi.ShapeOf(ctx)
	findings := errors.Join(settingsErr, s.warnings(), idlekeys.Warnings[Config](cfg.Raw, s.keyConditions()))
	db, err := sqldb.Open(cfg.Config)
	if err != nil {
		return errors.Join(findings, err)
	}
	defer func() { _ = db.Close() }()
	findings = errors.Join(findings, db.Warnings())

	if db.IsMissingFile() {
		return errors.Join(findings, s.checkNewFile(db))
	}
	if err := db.Check(ctx); err != nil || settingsErr != nil {
		return errors.Join(findings, err)
	}
	return errors.Join(findings, s.checkTables(ctx, db), s.checkOffsets(ctx, db))
}

func warning(key, text string) error {
	return &connectapi.ConfigWarning{Key: key, Text: text}
}

// warnings returns what is allowed, but may surprise.
func (s *settings) warnings() error {
	var warnings []error
	if s.verb == statements.Insert && !s.isExactlyOnce {
		warnings = append(warnings, warning("insert.mode", "the guarantee is at least once: after a crash, "+
			"some records are inserted again, or fail for their key. Use upsert, or delivery.guarantee=exactly_once"))
	}
	if by := s.shape.TombstonesDroppedBy; s.Deletes && by.Setting != "" {
		warnings = append(warnings, warning("delete.enabled", "the transform "+by.Transform+" passes on no tombstones, "+
			"so no row is deleted. The sink reads Debezium's envelope, and needs no transform for it"))
	}
	return errors.Join(warnings...)
}

// checkNewFile checks the path of a SQLite database that does not exist.
func (s *settings) checkNewFile(db *sqldb.DB) error {
	if err := db.CheckFolder(); err != nil || s.Creates {
		return err
	}
	return connectapi.ConfigErrorf(sqldb.URLKey, "the file %s does not exist; correct the path, or set auto.create=true", db.Database())
}

// checkTables checks the tables whose names follow from the configuration.
func (s *settings) checkTables(ctx context.Context, db *sqldb.DB) error {
	topics := strings.Split(s.Raw["topics"], ",")
	if s.names.IsFixed() {
		topics = []string{"any"}
	} else if s.shape.MayRename() {
		return nil
	}

	var problems []error
	for _, topic := range topics[:min(len(topics), maxCheckedTopics)] {
		if topic = strings.TrimSpace(topic); topic != "" && !s.names.NeedsSource(topic) && ctx.Err() == nil {
			problems = append(problems, s.checkTableOf(ctx, db, topic))
		}
	}
	return errors.Join(problems...)
}

func (s *settings) checkTableOf(ctx context.Context, db *sqldb.DB, topic string) error {
	text, err := s.names.TableText(topic, connectapi.Value{})
	if err != nil {
		return connectapi.ConfigError(naming.FormatKey, err)
	}
	name, err := s.names.TableName(db.Dialect, text)
	if err == nil && naming.IsTooLong(db.Dialect, name) {
		name, err = s.names.ShortName(ctx, db, name)
	}
	if err != nil {
		return err
	}
	description, err := describeAt(ctx, db, name, naming.FormatKey)
	if err != nil {
		return err
	}
	if err := s.checkTable(name, description); err != nil || description == nil || s.KeyMode == noKey {
		return err
	}

	for _, keyField := range s.KeyFields {
		if description.Column(s.names.Identifier(db.Dialect, keyField)) == nil {
			return connectapi.ConfigErrorf("pk.fields", "table %s has no column %s", name, keyField)
		}
	}
	return nil
}

func (s *settings) checkOffsets(ctx context.Context, db *sqldb.DB) error {
	name, err := offsets.TableName(db.Dialect, s.OffsetTable)
	if err != nil || !s.isExactlyOnce {
		return err
	}

	description, err := describeAt(ctx, db, name, offsets.TableKey)
	if err != nil || description == nil {
		return err
	}
	return offsets.CheckTable(description)
}

// describeAt describes a table, and reports a problem at the key that names it.
func describeAt(ctx context.Context, db *sqldb.DB, name sqldb.TableName, key string) (*sqldb.Table, error) {
	if db.Dialect.IsMySQL() && name.Catalog == "" && db.Database() == "" {
		return nil, connectapi.ConfigErrorf(key,
			"table %s is in no database; name one here, or in %s", name, settingname.Of("connection.url"))
	}

	description, err := db.Describe(ctx, db, name)
	if err != nil {
		return nil, connectapi.ConfigError(key, err)
	}
	return description, nil
}
