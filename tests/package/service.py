"""The life of the installed packages under a real systemd. Each step begins where the one before it ended."""

import json
import os
import re

from root import APT_INSTALL, Machine, wait_for

PACKAGES = "/packages/redynamo-server_*.deb /packages/redynamo-tools_*.deb"
CONF = "/etc/redynamo/redynamo.conf"
HISTORY = "/var/lib/redynamo-history"
STANDALONE_PORT = 7101
PORTS = range(7001, 7007)
NODES = " ".join(f"redynamo@{port}" for port in PORTS)
# liburing makes these calls, so they are not among the server's symbols.
IO_URING = {"io_uring_setup", "io_uring_enter"}


def unit(m: Machine, name: str, field: str) -> str:
    return m.sh(f"systemctl show --value -p {field} {name}")


def standalone_settings(m: Machine, port: int = 6379) -> tuple[str, ...]:
    return tuple(m.cli(f"config get standalone-{name}", port).split()[1] for name in ("port", "wait"))


def installing_starts_nothing(m: Machine) -> None:
    m.sh(f"{APT_INSTALL} {PACKAGES}")
    assert (unit(m, "redynamo", "ActiveState"), unit(m, "redynamo", "UnitFileState")) == ("inactive", "disabled")
    rights = m.sh(f"stat -c '%U %a' /etc/redynamo {CONF} /var/lib/redynamo")
    assert rights.splitlines() == ["redynamo 750", "redynamo 640", "redynamo 700"], rights
    assert m.sh(f"runuser -u redynamo -- redynamo-server {CONF} --check-config") == "the configuration is good"


def the_tools_run(m: Machine) -> None:
    assert "convert" in m.sh("redynamo-tools --help")
    assert m.sh("redynamo-sim scenario one_coordinator_two_clients").endswith("1 passed, 0 failed")


def the_links_of_the_manual_lead_to_installed_files(m: Machine) -> None:
    found = m.sh(r"grep -rHoP --include='*.md' '\]\((?!https?:)\K[^)#\s]+' /usr/share/doc/redynamo-server")
    links = (line.split(":", 1) for line in found.splitlines())
    targets = {os.path.normpath(f"{page}/../{name}") for page, name in links}
    assert "/usr/share/doc/redynamo-server/debian/changelog" in targets
    m.sh(f"ls -d {' '.join(targets)}")


def debug_symbols_match_the_programs(m: Machine) -> None:
    m.sh(f"{APT_INSTALL} /packages/redynamo-server-dbgsym_*.deb /packages/redynamo-tools-dbgsym_*.deb")
    for program in ("server", "tools", "sim"):
        build_id = m.sh(f"readelf -n /usr/bin/redynamo-{program} | sed -n 's/.*Build ID: //p'")
        m.sh(f"readelf -S /usr/lib/debug/.build-id/{build_id[:2]}/{build_id[2:]}.debug | grep -q debug_info")


def systemd_accepts_the_units(m: Machine) -> None:
    for name in ("redynamo.service", "redynamo@7001.service", "redynamo-history.service"):
        assert m.sh(f"systemd-analyze verify --man=no {name} 2>&1") == ""
        print(m.sh(f"systemd-analyze security --offline=yes --threshold=20 {name}").splitlines()[-1])


def the_filter_allows_each_call_that_the_server_links(m: Machine) -> None:
    """Also those that no test reaches, such as mincore, which needs a heap of gigabytes."""
    known = set(m.sh("systemd-analyze syscall-filter @known").split())
    symbols = m.sh("nm -D --undefined-only --just-symbols --without-symbol-versions /usr/bin/redynamo-server").split()
    called = known & {symbol.removesuffix("64") for symbol in symbols} | IO_URING
    assert {"fsync", "mincore", "setpriority"} <= called, called
    denied = called - set(unit(m, "redynamo", "SystemCallFilter").split())
    assert not denied, denied


def the_node_serves_when_start_returns(m: Machine) -> None:
    # From here on a system call that the filter denies kills the node, instead of failing unnoticed.
    for name in ("redynamo", "redynamo@", "redynamo-history"):
        folder = f"/run/systemd/system/{name}.service.d"
        m.sh(f"mkdir -p {folder}; printf '[Service]\\nSystemCallErrorNumber=kill\\n' >{folder}/kill.conf")
    m.sh("systemctl enable --now redynamo")
    assert m.cli("set greeting hello") == "OK"
    assert m.cli("""eval "return redis.call('hset', KEYS[1], 'f', cjson.encode({1}))" 1 hash""") == "1"
    wait_for("the log in the journal", lambda: "is ready" in m.sh("journalctl -u redynamo"))


def a_new_installation_has_the_standalone_port(m: Machine) -> None:
    assert standalone_settings(m) == (str(STANDALONE_PORT), "10")
    assert m.cli("sadd a x", STANDALONE_PORT) == "1"
    assert m.cli("sunionstore b a", STANDALONE_PORT) == "1"
    assert "standalone-port" in m.cli("sunionstore b a")


def the_node_is_confined(m: Machine) -> None:
    pid = unit(m, "redynamo", "MainPID")
    status = dict(line.split(":\t", 1) for line in m.sh(f"cat /proc/{pid}/status").splitlines() if ":\t" in line)
    assert status["Uid"].split() == [m.sh("id -u redynamo")] * 4
    assert (int(status["CapBnd"], 16), status["NoNewPrivs"], status["Seccomp"]) == (0, "1", "2")
    files = min(65536, int(m.sh("ulimit -Hn")))  # a container may not exceed the limit of its host
    assert re.search(rf"open files +{files} +{files} ", m.sh(f"cat /proc/{pid}/limits"))
    m.sh("install -d -o redynamo /srv/elsewhere")
    writable = m.sh(f"nsenter -t {pid} -m find /etc/redynamo /var/lib/redynamo /srv/elsewhere /usr -maxdepth 0 -writable")
    assert writable.split() == ["/etc/redynamo", "/var/lib/redynamo"], writable


def applications_reach_the_unix_socket(m: Machine) -> None:
    m.sh(f"cp -p {CONF} /tmp/before.conf")
    m.sh(f"printf 'unixsocket /run/redynamo/redynamo.sock\\nunixsocketperm 777\\n' >>{CONF}")
    m.sh("systemctl restart redynamo")
    assert m.sh("runuser -u nobody -- redis-cli -s /run/redynamo/redynamo.sock get greeting") == "hello"
    m.sh(f"cp -p /tmp/before.conf {CONF}; systemctl restart redynamo")


def the_node_has_io_uring(m: Machine) -> None:
    """Without it the node works too, but slower, so only its files tell."""
    if m.sh("cat /proc/sys/kernel/io_uring_disabled 2>/dev/null || echo 0") != "0":
        print("skipped: io_uring inside the unit: this kernel has it switched off")
        return
    assert "[io_uring]" in m.sh(f"ls -l /proc/{unit(m, 'redynamo', 'MainPID')}/fd")


def config_rewrite_works(m: Machine) -> None:
    assert m.cli("config set slowlog-max-len 77") == "OK"
    assert m.cli("config rewrite") == "OK"
    assert m.sh(f"stat -c '%U %a' {CONF}") == "redynamo 640"
    assert unit(m, "redynamo", "NRestarts") == "0"
    m.sh("systemctl stop redynamo")
    assert unit(m, "redynamo", "Result") == "success"
    m.sh("systemctl start redynamo")
    assert m.cli("config get slowlog-max-len").split() == ["slowlog-max-len", "77"]


def the_node_serves_metrics(m: Machine) -> None:
    m.sh(f"echo 'metrics-port 9121' >>{CONF}; systemctl restart redynamo; sed -i /^metrics-port/d {CONF}")
    get = "exec 3<>/dev/tcp/127.0.0.1/9121; printf 'GET /metrics HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3"
    assert "\nredynamo_members_up 1\n" in m.sh(f'bash -c "{get}"')
    m.sh("test -s /usr/share/redynamo/prometheus/redynamo-alerts.yml")


def the_history_undoes_a_flushall(m: Machine) -> None:
    """As doc/operate/undo.md says. The unit starts before the node, which has a password."""
    address = f"127.0.0.1:{STANDALONE_PORT}"
    m.sh(f"systemctl stop redynamo; echo 'requirepass sesame' >>{CONF}")
    m.sh(f"umask 077; printf 'FROM={address}\\nREDISCLI_AUTH=sesame\\n' >/etc/default/redynamo-history")
    m.sh("systemctl enable --now redynamo-history")
    wait_for("another attempt", lambda: unit(m, "redynamo-history", "NRestarts") != "0")
    m.sh(f"systemctl start redynamo; sed -i /^requirepass/d {CONF}")
    wait_for("the history", lambda: "History is being kept" in m.sh("journalctl -u redynamo-history"))
    pid = unit(m, "redynamo-history", "MainPID")
    assert m.sh(f"stat -c %U /proc/{pid}") == "redynamo-backup"
    assert m.sh(f"stat -c %F {HISTORY}") == "directory"  # of a link, rsync would copy only that
    assert m.cli("-a sesame set cart milk", STANDALONE_PORT) == "OK"
    versions = f"redynamo-tools history {HISTORY} --only cart"
    wait_for("the write in the history", lambda: "milk" in m.sh(versions))
    moment = m.sh(versions).splitlines()[-1].split()[0]
    assert m.cli("-a sesame flushall", STANDALONE_PORT) == "OK"
    m.sh(f"REDISCLI_AUTH=sesame redynamo-tools restore {HISTORY} --at {moment} --to {address} --prefix '' --db all")
    assert m.cli("-a sesame get cart", STANDALONE_PORT) == "milk"
    assert unit(m, "redynamo-history", "MainPID") == pid
    m.sh("systemctl stop redynamo-history")
    assert unit(m, "redynamo-history", "Result") == "success"
    m.sh("systemctl restart redynamo; rm /etc/default/redynamo-history; systemctl start redynamo-history")
    wait_for("a second start", lambda: m.sh("journalctl -u redynamo-history").count("History is being kept") == 2)


def an_upgrade_restarts_the_history_only_if_it_runs(m: Machine) -> None:
    m.sh("dpkg -i /packages/redynamo-tools_*.deb")
    wait_for("a third start", lambda: m.sh("journalctl -u redynamo-history").count("History is being kept") == 3)
    m.sh("systemctl disable --now redynamo-history; dpkg -i /packages/redynamo-tools_*.deb")
    assert unit(m, "redynamo-history", "ActiveState") == "inactive"


def the_node_starts_from_a_backup_that_root_restored(m: Machine) -> None:
    m.sh("redynamo-tools backup /srv/backup --from 127.0.0.1:6379")
    assert m.cli("set greeting later") == "OK"
    m.sh("systemctl stop redynamo; redynamo-tools restore /srv/backup --dir /var/lib/redynamo --replace")
    m.sh("rm -r /srv/backup; systemctl start redynamo")
    wait_for("the restored value", lambda: m.cli("get greeting") == "hello")


def a_killed_node_is_restarted(m: Machine) -> None:
    m.sh("systemctl kill --signal=KILL redynamo")
    wait_for("the restart", lambda: unit(m, "redynamo", "NRestarts") == "1" and m.cli("get greeting") == "hello")


def an_upgrade_leaves_the_node_running(m: Machine) -> None:
    pid = unit(m, "redynamo", "MainPID")
    m.sh("dpkg -i /packages/redynamo-server_*.deb")
    assert (unit(m, "redynamo", "MainPID"), unit(m, "redynamo", "UnitFileState")) == (pid, "enabled")
    m.sh(f"grep -qx 'slowlog-max-len 77' {CONF}")


def a_dir_elsewhere_needs_an_override(m: Machine) -> None:
    """As doc/start/install.md says."""
    m.sh("printf 'port 7009\\ndir /srv/elsewhere\\n' >/etc/redynamo/node-7009.conf; chown redynamo /etc/redynamo/*")
    m.sh("! systemctl start redynamo@7009 && systemctl stop redynamo@7009")
    wait_for("the reason in the journal", lambda: "Read-only file system" in m.sh("journalctl -u redynamo@7009"))
    folder = "/etc/systemd/system/redynamo@7009.service.d"
    m.sh(f"mkdir {folder}; printf '[Service]\\nReadWritePaths=/srv/elsewhere\\n' >{folder}/override.conf")
    m.sh("systemctl daemon-reload; systemctl start redynamo@7009")
    assert m.cli("set greeting there", 7009) == "OK"
    m.sh(f"systemctl stop redynamo@7009; rm -r {folder}; systemctl daemon-reload")


def the_template_needs_a_port(m: Machine) -> None:
    m.sh("! systemctl start redynamo@first && systemctl stop redynamo@first")
    wait_for("the reason in the journal", lambda: "'first' is not a port" in m.sh("journalctl -u redynamo@first"))


def the_template_opens_no_plain_port_beside_tls(m: Machine) -> None:
    m.sh(f"echo 'tls-port 7001' >>{CONF}; ! /usr/libexec/redynamo/write-node-conf 7008")
    m.sh(f"sed -i /^tls-port/d {CONF}; test ! -e /etc/redynamo/node-7008.conf")


def replicas_never_share_a_machine(m: Machine) -> None:
    """Three machines with two nodes each, as far as the template can tell: by the host name."""
    m.sh(f"echo 'standalone-port 6380' >>{CONF}; systemctl restart redynamo")  # 7101 is for redynamo@7001
    m.sh("printf '127.0.0.1 localhost\\n::1 localhost\\n' >/etc/hosts")
    m.sh(f"echo 'seed localhost:17001 localhost:17003 localhost:17005' >>{CONF}")
    for port in PORTS[::2]:
        m.sh(f"hostname machine{port}; systemctl enable --now redynamo@{port} redynamo@{port + 1}")
    wait_for("six members", lambda: all("members_up:6" in m.cli("info dynamo", port) for port in PORTS))
    wait_for("the first write", lambda: m.cli("set spread yes", 7001) == "OK")
    zones = {node["id"]: node["zone"] for node in json.loads(m.cli("--json dyncluster nodes", 7001))}
    assert sorted(zones.values()) == sorted([f"machine{port}" for port in PORTS[::2]] * 2), zones
    ring = json.loads(m.cli("--json dyncluster ring", 7001))
    assert {node for partition in ring for node in partition["nodes"][:3]} == set(zones)
    assert all(len({zones[node] for node in partition["nodes"][:3]}) == 3 for partition in ring)


def each_node_has_a_standalone_port_of_its_own(m: Machine) -> None:
    assert all(standalone_settings(m, port) == (str(port + 100), "10") for port in PORTS)
    assert m.cli("set whole yes", 7101) == "OK"
    assert m.cli("get whole", 7106) == "yes"


def a_node_rewrites_only_its_own_file(m: Machine) -> None:
    shared = m.sh(f"cat {CONF}")
    assert m.cli("config set slowlog-max-len 88", 7002) == "OK"
    assert m.cli("config rewrite", 7002) == "OK"
    assert m.sh(f"cat {CONF}") == shared
    assert all(unit(m, name, "NRestarts") == "0" for name in NODES.split())
    m.sh("systemctl restart redynamo@7002")
    assert m.cli("config get slowlog-max-len", 7002).split() == ["slowlog-max-len", "88"]


def removal_stops_the_nodes_and_keeps_the_data(m: Machine) -> None:
    m.sh("apt-get remove -y -qq redynamo-server")
    m.sh("! test -e /usr/bin/redynamo-server && ! grep -qsx redynamo-server /proc/[0-9]*/comm")
    m.sh(f"{APT_INSTALL} {PACKAGES}; systemctl start redynamo {NODES}")
    assert m.cli("get greeting") == "hello"
    wait_for("the cluster's data", lambda: m.cli("get spread", 7006) == "yes")


def purge_leaves_only_the_history(m: Machine) -> None:
    m.sh("apt-get purge -y -qq redynamo-server redynamo-tools")
    m.sh(f"rm -r {HISTORY}")  # like any backup, it stays
    left = m.sh("find /etc /usr /var -name '*redynamo*'; dpkg-statoverride --list '*redynamo*' || true")
    assert left == "", left


def an_upgrade_changes_no_configuration(m: Machine) -> None:
    """Up to 0.7.0 the file was a conffile, which dpkg would replace if it was never edited."""
    old = "dir /var/lib/redynamo"
    m.sh(f"""dpkg-deb --raw-extract /packages/redynamo-server_*.deb /tmp/old
        echo '{old}' >/tmp/old{CONF}
        echo {CONF} >/tmp/old/DEBIAN/conffiles
        sed -i 's/^Version: .*/Version: 0.7.0/' /tmp/old/DEBIAN/control
        dpkg-deb -Znone --build /tmp/old /tmp/old.deb
        dpkg -i /tmp/old.deb
        dpkg -i /packages/redynamo-server_*.deb
        systemctl start redynamo""")
    assert m.sh(f"cat {CONF}") == old
    assert standalone_settings(m) == ("0", "10")
    m.sh("apt-get purge -y -qq redynamo-server; ! test -e /etc/redynamo")


STEPS = [
    installing_starts_nothing,
    the_tools_run,
    the_links_of_the_manual_lead_to_installed_files,
    debug_symbols_match_the_programs,
    systemd_accepts_the_units,
    the_filter_allows_each_call_that_the_server_links,
    the_node_serves_when_start_returns,
    a_new_installation_has_the_standalone_port,
    the_node_is_confined,
    applications_reach_the_unix_socket,
    the_node_has_io_uring,
    config_rewrite_works,
    the_node_serves_metrics,
    the_history_undoes_a_flushall,
    an_upgrade_restarts_the_history_only_if_it_runs,
    the_node_starts_from_a_backup_that_root_restored,
    a_killed_node_is_restarted,
    an_upgrade_leaves_the_node_running,
    a_dir_elsewhere_needs_an_override,
    the_template_needs_a_port,
    the_template_opens_no_plain_port_beside_tls,
    replicas_never_share_a_machine,
    each_node_has_a_standalone_port_of_its_own,
    a_node_rewrites_only_its_own_file,
    removal_stops_the_nodes_and_keeps_the_data,
    purge_leaves_only_the_history,
    an_upgrade_changes_no_configuration,
]
