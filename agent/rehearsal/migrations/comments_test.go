package migrations

import (
	"strings"
	"testing"
)

func TestAcknowledgmentSurvivesOnlyInPartsThatRun(t *testing.T) {
	const comment = "-- foreshadow: allow-loss orders\n"
	const statement = "DELETE FROM orders;\n"
	for text, want := range map[string]bool{
		comment + statement:                    true,
		statement + comment:                    true,
		comment + "-- +goose Up\n" + statement: true,
		"/* foreshadow: allow-loss orders */\n-- migrate:up\n" + statement:     true,
		"-- +goose Up\n" + statement + "-- +goose Down\n" + comment:            false,
		"--liquibase formatted sql\n--changeset ann:1\n" + comment + statement: true,
	} {
		parts, err := File{Path: "1.sql", Text: text}.parts()
		if err != nil {
			t.Fatal(err)
		}
		script := Join(append(parts, File{Text: "ANALYZE"}), "")
		if got := strings.Contains(script, "allow-loss"); got != want {
			t.Errorf("%q: kept = %v, want %v", text, got, want)
		}
	}
}
