// Rows with authentication: tokens, client certificates, logins, and users with many permissions or roles.

package main

import (
	"fmt"
	"slices"

	v3 "go.etcd.io/etcd/client/v3"
)

// addUser adds a user with a role of the same name, which may read the key "a".
func (s *server) addUser(user string) {
	must(s.UserAdd(s.ctx, user, password))
	s.addRole(user, user)
	must(s.RoleGrantPermission(s.ctx, user, "a", "", v3.PermissionType(v3.PermRead)))
}

func (s *server) addRole(user, role string) {
	must(s.RoleAdd(s.ctx, role))
	must(s.UserGrantRole(s.ctx, user, role))
}

func (s *server) permit(role, k, end string) {
	must(s.RoleGrantPermission(s.ctx, role, k, end, v3.PermissionType(v3.PermReadWrite)))
}

func (s *server) enableAuth() {
	s.addUser("root")
	must(s.AuthEnable(s.ctx))
	s.Close()
	s.Client = s.connect("root")
}

func (s *server) login(user string) string { return must(s.Authenticate(s.ctx, user, password)).Token }

func connectAs(user string) func(*server) { return func(s *server) { s.connectSecond(user) } }

// callRows get and put the keys /a/0 to /a/n-1 as a user. The unit says what else n counts.
func callRows(name, user string, n int, unit string) []row {
	rows := []row{
		read("get, "+name, func(s *server, i int) { must(s.second.Get(s.ctx, key("/a/", i%n))) }),
		write("put, "+name, func(s *server, i int) { must(s.second.Put(s.ctx, key("/a/", i%n), "v")) }),
	}
	return each(len(rows), func(i int) row { return rows[i].atOnce(16).after(connectAs(user)).sized("%d %s", n, unit) })
}

var loginAgainRow = write("login again", func(s *server, _ int) { s.login("root") })

func simpleTokenGroup(z sizes) group {
	const newUsers = 4
	permissions, roles := z.near(1000, "permissions"), z.near(200, "roles")
	firstLogin := func(name, p string) row {
		return write(name, func(s *server, i int) { s.login(key(p, i)) }).times(newUsers).after(func(s *server) {
			for i := range newUsers {
				s.addUser(key(p, i))
			}
		})
	}
	setup := func(s *server) {
		s.addUser("permissions")
		parallel(permissions, 32, func(i int) { s.permit("permissions", key("/a/", i), key("/a/", i)+"z") })
		s.addUser("roles")
		parallel(roles, 32, func(i int) {
			s.addRole("roles", key("role", i))
			s.permit(key("role", i), key("/a/", i), key("/a/", i)+"z")
		})
		s.enableAuth()
	}
	return group{name: z.group, setup: setup, rows: slices.Concat(
		callRows("root", "root", z.near(1000, "keys"), "keys"),
		callRows("many permissions", "permissions", permissions, "permissions"),
		callRows("many roles", "roles", roles, "roles"),
		[]row{
			loginAgainRow.times(8),
			firstLogin("first login, 4 at once", "together").atOnce(newUsers),
			firstLogin("first login", "alone"),
			write("UserAdd", func(s *server, i int) { must(s.UserAdd(s.ctx, key("added", i), password)) }).
				times(newUsers),
			read("RoleGet of many permissions", func(s *server, _ int) {
				want(len(must(s.RoleGet(s.ctx, "permissions")).Perm), permissions+1)
			}).sized("%d permissions", permissions),
			write("grant beside many permissions, and a get", func(s *server, i int) {
				s.permit("permissions", key("/b/", i), "")
				must(s.second.Get(s.ctx, key("/b/", i)))
			}).after(connectAs("permissions")).sized("%d permissions", permissions),
		},
	)}
}

// jwtGroup has the cheapest bcrypt, so that a login shows the cost of the signature.
func jwtGroup(z sizes, method, keyKind string) group {
	const users = 100
	flags := []string{"--bcrypt-cost=4", fmt.Sprintf(
		"--auth-token=jwt,sign-method=%s,ttl=1h,priv-key=$KEYS/%s.key,pub-key=$KEYS/%[2]s.pub", method, keyKind)}
	setup := func(s *server) {
		for i := range users {
			s.addUser(key("u", i))
		}
		s.enableAuth()
	}
	return group{name: z.group, flags: flags, setup: setup, rows: append(
		callRows("root", "root", z.near(1000, "keys"), "keys"),
		loginAgainRow.times(100).sized("bcrypt cost 4"),
		read("first get with a token", func(s *server, i int) {
			body := fmt.Sprintf(`{"key":%q}`, toBase64("a"))
			s.fetch("POST", s.httpURL+"/v3/kv/range", body, "Authorization", s.tokens[i])
		}).times(users).after(func(s *server) {
			s.tokens = each(users, func(i int) string { return s.login(key("u", i)) })
		}),
	)}
}

func clientCertificateGroup(z sizes) group {
	return group{name: z.group, tls: "ecdsa", setup: (*server).enableAuth,
		rows: callRows("root", "", z.near(1000, "keys"), "keys")}
}
