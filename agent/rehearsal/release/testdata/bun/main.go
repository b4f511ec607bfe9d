// Command bun-migrate runs Bun's migrator, which is only a library, with its default options. It applies the migrations
// of the directory db to the database in $URL. With the argument down, it undoes the last group of them.
package main

import (
	"context"
	"database/sql"
	"log"
	"os"
	"slices"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	"github.com/uptrace/bun/driver/pgdriver"
	"github.com/uptrace/bun/migrate"
)

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	migrations := migrate.NewMigrations()
	if err := migrations.Discover(os.DirFS("db")); err != nil {
		return err
	}
	db := bun.NewDB(sql.OpenDB(pgdriver.NewConnector(pgdriver.WithDSN(os.Getenv("URL")))), pgdialect.New())
	migrator := migrate.NewMigrator(db, migrations)
	if err := migrator.Init(ctx); err != nil {
		return err
	}

	action := migrator.Migrate
	if slices.Contains(os.Args, "down") {
		action = migrator.Rollback
	}
	_, err := action(ctx)
	return err
}
