package capture

import (
	"crypto/tls"
	_ "embed"
	"fmt"
	"net"
	"strings"

	"go.yaml.in/yaml/v3"
)

// platform is a managed service or a cluster manager. Settings are changed in its console or manifest instead of by ALTER
// SYSTEM. The administrators of a service are members of a role instead of superusers. They can create event triggers
// on RDS and Cloud SQL; for Azure, that is not confirmed. The sources are in docs/operate/managed.md and these pages:
//
//   - https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/PostgreSQL.Concepts.General.FeatureSupport.LogicalReplication.html
//   - https://docs.aws.amazon.com/AmazonRDS/latest/AuroraUserGuide/AuroraPostgreSQL.Replication.Logical.Configure.html
//   - https://cloud.google.com/sql/docs/postgres/replication/configure-logical-replication
//   - https://cloud.google.com/sql/docs/postgres/users
//   - https://learn.microsoft.com/en-us/azure/postgresql/flexible-server/concepts-logical
type platform struct {
	Name     string
	Console  string            // where settings are changed; empty for patronictl
	Settings map[string]string // instructions for settings with another name or a fixed value
	Admin    string            // role of the administrators; empty if they are superusers
	Roots    string            // where to get the CA certificates of the server
	Patroni  bool              // Patroni manages the replication slots
}

//go:embed platforms.yaml
var platformsYAML []byte

// platforms lists the known services by the names that detectPlatform uses.
var platforms = func() (all map[string]*platform) {
	if err := yaml.Unmarshal(platformsYAML, &all); err != nil {
		panic(err)
	}
	return all
}()

// set returns the instruction for changing a setting. value is an SQL literal.
func (p *platform) set(name, value string, restart bool) string {
	switch {
	case p == nil && restart:
		return fmt.Sprintf("ALTER SYSTEM SET %s = %s; -- then restart the server", name, value)
	case p == nil:
		return fmt.Sprintf("ALTER SYSTEM SET %s = %s; SELECT pg_reload_conf();", name, value)
	case p.Console == "": // Patroni passes some settings on the command line, which overrides ALTER SYSTEM
		command := editConfig + " -p " + shellQuote(name+"="+strings.ReplaceAll(value, "'", ""))
		if restart {
			command += p.comment("then restart the members with patronictl restart")
		}
		return command
	case p.Settings[name] != "":
		return "-- " + p.Settings[name]
	case restart:
		return fmt.Sprintf("-- set %s to %s in %s, then restart the server", name, strings.ReplaceAll(value, "'", ""), p.Console)
	}
	return fmt.Sprintf("-- set %s to %s in %s", name, strings.ReplaceAll(value, "'", ""), p.Console)
}

const editConfig = "patronictl edit-config --force"

func shellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// comment formats a remark to append to the result of set.
func (p *platform) comment(text string) string {
	if p != nil && p.Console == "" {
		return " # " + text
	}
	return " -- " + text
}

// permanentSlot returns the instruction that makes Patroni keep a slot and copy it to the standbys. It changes only
// that slot's entry. Patroni does not copy failover slots.
func (p *platform) permanentSlot(slot, database string, failover bool) string {
	entry := fmt.Sprintf("{type: logical, plugin: pgoutput, database: %q}", database)
	effect := "this restarts each standby once"
	if failover {
		effect += "; also set source.failover to false"
	}
	if p.Console != "" {
		return fmt.Sprintf("-- add to spec.patroni.dynamicConfiguration: {slots: {%s: %s}, postgresql: {use_slots: true}}; %s",
			slot, entry, effect)
	}
	return editConfig + " -s postgresql.use_slots=true -s " + shellQuote("slots."+slot+"="+entry) +
		p.comment(effect+"; under an operator, put it in the manifest instead")
}

func (p *platform) statStatements() string {
	if p != nil && p.Settings["pg_stat_statements"] != "" {
		return "-- " + p.Settings["pg_stat_statements"]
	}
	return "CREATE EXTENSION pg_stat_statements; -- with shared_preload_libraries = 'pg_stat_statements'"
}

// synchronize returns the instruction for synchronizing failover slots to a standby.
func (p *platform) synchronize() string {
	if p == nil {
		return p.set("synchronized_standby_slots", "'...'", false) + " -- the standby's slot; on the standby itself: " +
			"ALTER SYSTEM SET sync_replication_slots = on; " +
			"ALTER SYSTEM SET hot_standby_feedback = on; with primary_slot_name set and dbname in primary_conninfo"
	}
	if how := p.Settings["synchronized_standby_slots"]; how != "" {
		return "-- " + how
	}
	return "-- set synchronized_standby_slots to the standby's slot in " + p.Console +
		", and for the standby sync_replication_slots and hot_standby_feedback to on"
}

// replicate returns SQL that allows a role to replicate. Amazon uses a role, since only superusers grant the attribute.
func (p *platform) replicate(role string) string {
	if p != nil && p.Admin == "rds_superuser" {
		return "GRANT rds_replication TO " + role + ";"
	}
	return "ALTER ROLE " + role + " REPLICATION;"
}

func (p *platform) administrator() string {
	if p == nil || p.Admin == "" {
		return "a superuser"
	}
	return "a member of " + p.Admin
}

// unverified reports whether a network connection has not verified the server's certificate. Loopback connections are
// exempt, because a service's local proxy does the verification.
func unverified(conn interface{ RemoteAddr() net.Addr }, wanted *tls.Config) bool {
	if at, ok := conn.RemoteAddr().(*net.TCPAddr); !ok || at.IP.IsLoopback() {
		return false
	}
	_, encrypted := conn.(*tls.Conn)
	return !encrypted || wanted == nil || wanted.InsecureSkipVerify && wanted.VerifyPeerCertificate == nil
}
