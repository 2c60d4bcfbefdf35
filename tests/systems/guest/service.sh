# shellcheck shell=bash
# The Debian package under systemd, and the image under podman. The versions 1 and 2 are both packages of this tree.
data=/var/lib/metastore archive=/var/lib/metastore-archive
drop_ins=/etc/systemd/system/metastore.service.d

package() { dpkg -i "files/metastore_$1_amd64.deb"; }
warns_at() { package "$1" 2>warnings; grep 'not ready after 20 s' warnings; }
set_up() { printf '%s\n' "$@" >>/etc/default/metastore; }
process_of() { systemctl show --value --property MainPID "$1"; }
runs() { [[ /proc/$(process_of "$1")/exe -ef /usr/bin/$2 ]]; }  # UNIT PROGRAM
is() { [[ $(systemctl show --value --property ActiveState "$1") == "$2" ]]; }  # UNIT STATE

drop_in() {  # LINE...
  mkdir -p $drop_ins
  printf '%s\n' '[Service]' "$@" >$drop_ins/override.conf
  systemctl daemon-reload
}

new_disk() {  # DEVICE: prints its UUID
  mke2fs -qF -t ext4 "$1" 1G >&2
  udevadm trigger --settle "$1"
  blkid -p -o value -s UUID "$1"
}

add_disk() {  # DEVICE DIRECTORY
  install -d -m 700 /var/lib/private "$2"
  echo "UUID=$(new_disk "$1") $2 auto defaults,nofail 0 2" >>/etc/fstab
  systemctl daemon-reload
}

unplug() {  # NAME
  umount "/dev/$1"
  basename "$(realpath "/sys/block/$1/device")" | tee unplugged >/sys/bus/virtio/drivers/virtio_blk/unbind
  udevadm settle
}

plug_in() { cat unplugged >/sys/bus/virtio/drivers/virtio_blk/bind; }

archives() {  # VALUE: writes it, and waits until the archive has it
  local revision
  revision=$(etcdctl put greeting "$1" -w json | jq .header.revision)
  eventually prints "to revision $revision " metastore archive status $archive
}

# Each package must run its own program, on the data and the archive that the package before it has left.
moves_through() {  # VERSION...
  local version value=first
  cp /etc/fstab fstab
  put $value
  for version; do
    package "$version"
    is metastore active
    runs metastore metastore
    holds "$value"
    archives "$version"
    value=$version
  done
  cmp /etc/fstab fstab
}

reset() {
  local disk
  dpkg --purge metastore etcd-server &>/dev/null
  for disk in /dev/vd{b,c}; do ! findmnt "$disk" >/dev/null || umount -A "$disk"; done
  : >/etc/fstab
  rm -rf /var/lib/{,private/}metastore* /etc/metastore $drop_ins /etc/systemd/system/etcd.service
  ! grep -q ^metastore: /etc/passwd || userdel metastore
  ln -f files/metastore_1_amd64.deb .
}

root_restores() {
  put saved
  follow operating/backup 'Back up'
  put lost
  systemctl stop metastore
  metastore snapshot save stopped.db --data-dir $data
  equal root "$(stat -c %U stopped.db)"
  metastore revert --data-dir $data --etcd-version 3.6
  equal '' "$(find $data/ ! -user metastore)"
  mv $data/* "$(mktemp -d)"
  snapshot=backup.db data_dir=$data name=default peer_url=http://localhost:2380 token=restored \
    cluster=default=http://localhost:2380 follow operating/backup 'Restore a cluster'
  equal '' "$(find $data/ ! -user metastore)"
  systemctl start metastore
  holds saved
}

test_a_new_installation_serves_in_its_sandbox() {
  reset
  follow operating/install 'Debian package' 2
  is metastore active
  put hello
  equal 'metastore 700 directory' "$(stat -c '%U %a %F' $data)"
  grep -P "^Uid:\t$(id -u metastore)\t" "/proc/$(process_of metastore)/status"
  prints Read-only nsenter -m -t "$(process_of metastore)" touch /var/lib/other
}

test_root_saves_reverts_and_restores() { root_restores; }

test_the_service_takes_over_a_directory_that_root_has_made() {
  systemctl stop metastore
  rm -r $data
  metastore snapshot restore backup.db --data-dir $data
  systemctl start metastore
  holds saved
}

test_the_archive_is_on_its_own_disk() {
  uuid=$(new_disk /dev/vdc) follow reference/service 'The archive' 1
  follow reference/service 'The archive' 2
  mountpoint $archive
  archives first
  follow reference/service 'The archive' 3
  follow operating/backup 'Turn on the archive'
  time=$(etcdctl get greeting -w json | jq .header.revision) follow operating/backup 'Restore a point in time'
}

test_a_new_installation_is_upgraded_and_goes_back() { moves_through 0.10.0 1; }

test_the_service_outlasts_a_taken_port() {
  systemctl stop metastore
  timeout 15 systemd-socket-activate --accept -l 127.0.0.1:2379 -l '[::1]:2379' true &
  sleep 1
  not systemctl start metastore
  wait
  eventually is metastore active
}

test_the_service_reads_a_private_key() {
  follow operating/security 'Set up mutual TLS' 2 2>/dev/null
  follow reference/service TLS 1
  address=127.0.0.1 follow reference/service TLS 2
  etcdctl --endpoints https://127.0.0.1:2379 --cacert ca.pem --cert client.pem --key client.key put over tls
  chown root /etc/metastore/member.key
  not systemctl restart metastore
  eventually prints 'member.key: Permission denied' journalctl -u metastore
}

test_an_upgrade_without_a_quorum_warns_and_succeeds() {
  systemctl stop metastore
  rm -r "${data:?}"/*
  echo ETCD_INITIAL_CLUSTER=default=http://localhost:2380,two=http://127.0.0.1:2382 >/etc/default/metastore
  systemctl start --no-block metastore
  warns_at 2
  runs metastore metastore
}

test_a_member_that_fills_its_cgroup_raises_the_alarm_and_restarts() {
  local process round=0
  systemctl stop metastore
  rm -r "${data:?}"/* /etc/default/metastore
  drop_in MemoryMax=128M
  systemctl start metastore
  put hello
  process=$(process_of metastore)
  # Keys always stay in memory. Eight digits are valid Base64.
  jq -cn '{success: [range(1000; 1100) | {request_put: {key: ("ROUND\(.)" + "AAAA" * 1000)}}]}' >request
  until sed "s/ROUND/$((1000 + round))/g" request | prints 'space exceeded' curl -s -d @- 127.0.0.1:2379/v3/kv/txn; do
    ((++round < 500))
  done
  echo "full after $round transactions"
  equal "$process" "$(process_of metastore)"
  grep -x 'oom_kill 0' /sys/fs/cgroup/system.slice/metastore.service/memory.events
  systemctl restart metastore
  holds hello
}

test_disks_below_the_private_directory_stay_in_place() {
  reset
  add_disk /dev/vdb /var/lib/private/metastore
  add_disk /dev/vdc /var/lib/private/metastore-archive
  set_up METASTORE_ARCHIVE_DIR=$archive
  package 0.10.0
  moves_through 1 2 0.10.0 1
  mountpoint $data/
  mountpoint $archive/
  (($(id -u metastore) < 1000))
}

test_root_restores_below_the_private_directory() { root_restores; }

test_after_a_reboot_the_member_has_its_data() {
  holds saved
  archives rebooted
}

test_a_purge_keeps_the_data() {
  dpkg --purge metastore
  not pgrep -x metastore
  [[ ! -e /etc/default/metastore ]]
  package 2
  holds rebooted
}

test_an_upgrade_starts_no_member_while_its_disk_is_missing() {
  reset
  add_disk /dev/vdb /var/lib/private/metastore
  package 0.10.0
  put hello
  systemctl stop metastore
  unplug vdb
  package 1
  is metastore inactive
  # Now the disk is late: the service waits for it during the next upgrade.
  systemctl start --no-block metastore
  warns_at 2
  equal '' "$(ls -A $data/)"
  plug_in
  holds hello
}

test_an_upgrade_starts_no_member_beneath_a_disk_that_fstab_lacks() {
  systemctl stop metastore
  umount /dev/vdb
  : >/etc/fstab
  package 2
  is metastore inactive
}

test_an_archive_that_the_administrator_made_stays_writable() {
  reset
  install -d -m 1777 $archive
  touch $archive/notes
  drop_in ReadWritePaths=$archive
  set_up METASTORE_ARCHIVE_DIR=$archive
  package 0.10.0
  archives first
  moves_through 1 0.10.0
  [[ -O $archive/notes ]]
}

test_a_drop_in_with_a_state_directory_moves_no_disk() {
  reset
  add_disk /dev/vdb /var/lib/private/metastore
  ln -s private/metastore $data
  drop_in 'StateDirectory=metastore metastore-wal'
  set_up METASTORE_ARCHIVE_DIR=$archive ETCD_WAL_DIR=/var/lib/metastore-wal
  package 0.10.0
  moves_through 1
}

test_a_revert_that_fails_leaves_metastore_running() {
  reset
  dpkg -i etcd-server_*.deb
  put hello
  follow operating/migration 'With systemd'
  eventually runs etcd metastore
  holds hello
  # There is no way back to Debian's etcd 3.4.
  follow operating/migration 'Go back to etcd'
  holds hello
  runs etcd metastore
}

test_the_package_leaves_a_real_etcd_alone() {
  local process
  systemctl stop etcd
  rm -r /var/lib/etcd/default /etc/systemd/system/etcd.service
  install files/etcd /usr/bin/etcd
  dpkg --purge metastore
  systemctl start etcd
  put hello
  process=$(process_of etcd)
  package 1
  ln -s /usr/share/metastore/etcd.service /etc/systemd/system/
  package 2
  dpkg --purge metastore
  equal "$process" "$(process_of etcd)"
}

test_an_upgrade_restarts_a_migrated_member() {
  local version
  systemctl stop etcd
  package 0.10.0
  systemctl start etcd
  for version in 1 2; do
    package $version
    is etcd active
    runs etcd metastore
  done
  # An earlier member of metastore.service must not take the place of this one.
  mkdir -p $data/member
  systemctl restart metastore
  is metastore inactive
  holds hello
}

test_after_a_reboot_the_migrated_member_serves_and_survives_a_downgrade() {
  holds hello
  is metastore inactive
  package 0.10.0
  is etcd active
  package 1
  runs etcd metastore
}

test_a_migrated_member_goes_back_to_etcd() {
  put migrated
  follow operating/migration 'Clean up'
  follow operating/migration 'Go back to etcd'
  holds migrated
  runs etcd etcd
}

test_podman_runs_the_image_and_its_volume_keeps_the_data() {
  local step
  reset
  podman load -qi files/metastore.tar
  for step in put holds; do
    podman run --detach --replace --name member --pull never --network host --memory 128m --read-only \
      --read-only-tmpfs=false --cap-drop all --security-opt no-new-privileges -v data:$data localhost/metastore:test
    $step hello
    pgrep -u 65532 -x metastore
    podman stop member
    equal 0 "$(podman inspect --format '{{.State.ExitCode}}' member)"
  done
}
