package capture

import (
	"crypto/tls"
	"fmt"
	"net"
	"strings"
)

// platform is a managed service or a cluster manager. Settings are changed in its console or manifest instead of by ALTER
// SYSTEM. The administrators of a service are members of a role instead of superusers; docs/managed.md has the sources.
type platform struct {
	name     string
	console  string            // where settings are changed; empty for patronictl
	settings map[string]string // instructions for settings with another name or a fixed value
	admin    string            // role of the administrators; empty if they are superusers
	roots    string            // where to get the CA certificates of the server
	patroni  bool              // Patroni manages the replication slots
}

const amazonRoots = "https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/UsingWithRDS.SSL.html"

// platforms lists the known services by the names that check.sql returns.
var platforms = map[string]*platform{
	"rds": {name: "Amazon RDS", console: "the DB parameter group", admin: "rds_superuser", roots: amazonRoots,
		settings: map[string]string{"wal_level": "set rds.logical_replication to 1 in the DB parameter group, then reboot"}},
	"aurora": {name: "Amazon Aurora", console: "the DB cluster parameter group", admin: "rds_superuser",
		roots: amazonRoots, settings: map[string]string{
			"wal_level": "set rds.logical_replication to 1 in the DB cluster parameter group, then reboot the writer"}},
	"cloudsql": {name: "Cloud SQL", console: "the instance's database flags", admin: "cloudsqlsuperuser",
		roots: "https://cloud.google.com/sql/docs/postgres/configure-ssl-instance", settings: map[string]string{
			"wal_level": "set the flag cloudsql.logical_decoding to on, then restart the instance"}},
	"azure": {name: "Azure Database for PostgreSQL", console: "the server parameters", admin: "azure_pg_admin",
		roots: "https://learn.microsoft.com/azure/postgresql/security/security-tls-how-to-connect", settings: map[string]string{
			"max_slot_wal_keep_size": "this setting is fixed; only the agent limits the WAL, by source.wal-budget and while " +
				"it runs, so set up an alert for full storage"}},
	"alloydb": {name: "AlloyDB", console: "the instance's database flags", admin: "alloydbsuperuser",
		roots: "the documentation of AlloyDB, or connect through its Auth Proxy", settings: map[string]string{
			"wal_level": "set the flag alloydb.logical_decoding to on, which restarts the instance"}},
	"neon": {name: "Neon", console: "the compute's settings, if Neon offers it", admin: "neon_superuser",
		roots: "your system's CA certificates (sslrootcert=system)", settings: map[string]string{
			"wal_level": "enable logical replication in the project's settings, which restarts its computes"}},
	"supabase": {name: "Supabase", console: "the project's configuration (supabase postgres-config update)",
		admin: "postgres", roots: "the project's database settings"},
	"cloudnativepg": {name: "CloudNativePG", console: "spec.postgresql.parameters of the Cluster",
		settings: map[string]string{
			"synchronous_standby_names": "change spec.postgresql.synchronous of the Cluster",
			"pg_stat_statements": "set pg_stat_statements.max to 10000 in spec.postgresql.parameters of the Cluster; " +
				"the operator then creates the extension, and otherwise drops it",
			"synchronized_standby_slots": "set spec.replicationSlots.highAvailability.synchronizeLogicalDecoding to " +
				"true, and hot_standby_feedback and sync_replication_slots to on in spec.postgresql.parameters"}},
	"patroni": {name: "Patroni", patroni: true},
	// The operators of Crunchy Data and Percona overwrite Patroni's configuration with that of their manifest.
	"crunchy": {name: "Patroni", patroni: true, console: "spec.patroni.dynamicConfiguration.postgresql.parameters"},
}

// set returns the instruction for changing a setting. value is an SQL literal.
func (p *platform) set(name, value string, restart bool) string {
	switch {
	case p == nil && restart:
		return fmt.Sprintf("ALTER SYSTEM SET %s = %s; -- then restart the server", name, value)
	case p == nil:
		return fmt.Sprintf("ALTER SYSTEM SET %s = %s; SELECT pg_reload_conf();", name, value)
	case p.console == "": // Patroni passes some settings on the command line, which overrides ALTER SYSTEM
		command := editConfig + " -p " + shellQuote(name+"="+strings.ReplaceAll(value, "'", ""))
		if restart {
			command += p.comment("then restart the members with patronictl restart")
		}
		return command
	case p.settings[name] != "":
		return "-- " + p.settings[name]
	case restart:
		return fmt.Sprintf("-- set %s to %s in %s, then restart the server", name, strings.ReplaceAll(value, "'", ""), p.console)
	}
	return fmt.Sprintf("-- set %s to %s in %s", name, strings.ReplaceAll(value, "'", ""), p.console)
}

const editConfig = "patronictl edit-config --force"

func shellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// comment formats a remark to append to the result of set.
func (p *platform) comment(text string) string {
	if p != nil && p.console == "" {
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
	if p.console != "" {
		return fmt.Sprintf("-- add to spec.patroni.dynamicConfiguration: {slots: {%s: %s}, postgresql: {use_slots: true}}; %s",
			slot, entry, effect)
	}
	return editConfig + " -s postgresql.use_slots=true -s " + shellQuote("slots."+slot+"="+entry) +
		p.comment(effect+"; under an operator, put it in the manifest instead")
}

func (p *platform) statStatements() string {
	if p != nil && p.settings["pg_stat_statements"] != "" {
		return "-- " + p.settings["pg_stat_statements"]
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
	if how := p.settings["synchronized_standby_slots"]; how != "" {
		return "-- " + how
	}
	return "-- set synchronized_standby_slots to the standby's slot in " + p.console +
		", and for the standby sync_replication_slots and hot_standby_feedback to on"
}

// replicate returns SQL that allows a role to replicate. Amazon uses a role, since only superusers grant the attribute.
func (p *platform) replicate(role string) string {
	if p != nil && p.admin == "rds_superuser" {
		return "GRANT rds_replication TO " + role + ";"
	}
	return "ALTER ROLE " + role + " REPLICATION;"
}

func (p *platform) administrator() string {
	if p == nil || p.admin == "" {
		return "a superuser"
	}
	return "a member of " + p.admin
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
