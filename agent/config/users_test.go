package config

import (
	"strings"
	"testing"
)

func TestUsersFileKeepsAllAttributes(t *testing.T) {
	t.Parallel()
	lines := []string{"alice SCRAM-SHA-256$1:s$k:v account=data_owner person=Alice", "analyst SCRAM-SHA-256$1:s$k:v",
		"etl role=loader certificate=etl.shop", `josé SCRAM-SHA-256$1:s$k:v account=data_owner person="José  Núñez"`}
	users, err := ReadUsers(strings.NewReader("# logins\n" + strings.Join(lines, "\n\n") + "\n"))
	if err != nil || len(users) != 4 {
		t.Fatalf("ReadUsers = %v, %v, want 4 users", users, err)
	}
	if users[0].Account != "data_owner" || users[0].Person != "Alice" || users[1].Role != "analyst" ||
		users[2].Verifier != "" || users[2].Certificate != "etl.shop" || users[3].Person != "José  Núñez" {
		t.Errorf("users = %+v, want those of %q", users, lines)
	}
	for i, want := range lines {
		if got := UserLine(users[i]); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestUsersFileRejectsInvalidLines(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"alice secret":                           "line 1: expected a login",
		"alice":                                  "line 1: expected a login",
		"alice account=data_owner certificate=a": "line 1: expected a login",
		"\na SCRAM-SHA-256$x\na SCRAM-SHA-256$x": "line 3: login \"a\" appears twice",
		"a SCRAM-SHA-256$x admin=yes":            "unknown attribute \"admin\"",
	} {
		_, err := ReadUsers(strings.NewReader(text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: want %q, got %v", text, want, err)
		} else if strings.Contains(err.Error(), "secret") {
			t.Errorf("the error shows what may be a password: %v", err)
		}
	}
}

func TestPersonCannotJoinBothAccountsUnderAnySpelling(t *testing.T) {
	t.Parallel()
	for text, ok := range map[string]bool{
		"a SCRAM-SHA-256$x account=x person=Alice\nb SCRAM-SHA-256$x account=y person=alice":   false,
		"a SCRAM-SHA-256$x account=x person=Alice\nb SCRAM-SHA-256$x account=x person=alice":   true,
		"a SCRAM-SHA-256$x account=x person=Alice\nb SCRAM-SHA-256$x person=alice":             true,
		"a SCRAM-SHA-256$x account=x person=A.Smith\nb SCRAM-SHA-256$x account=y person=A_Smi": true,
	} {
		users, err := ReadUsers(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		if err := CheckPeople(users); (err == nil) != ok {
			t.Errorf("CheckPeople(%s) = %v, want accepted = %t", text, err, ok)
		}
	}
}
