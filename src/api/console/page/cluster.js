// What this member knows of the cluster, in the form of /accounting/cluster. The header and several views show it.

import {accounting, call} from './client.js';
import {hexId} from './format.js';

/** `facts` is the last answer, and `trouble` the failure since. `isRoot` tells whether the accounting is open. */
export const cluster = {facts: null, trouble: null, isRoot: true};

export function currentFacts() {
  if (cluster.trouble) throw cluster.trouble;
  return cluster.facts;
}

/** The part of the facts that every user may know. */
async function commonFacts() {
  const status = await call('maintenance/status');
  // A learner refuses the list.
  const {members} = status.isLearner ? {members: []} : await call('cluster/member/list');
  return {
    member_id: hexId(status.header.member_id), cluster_id: hexId(status.header.cluster_id),
    leader_id: status.leader ? hexId(status.leader) : null, term: status.raftTerm, revision: status.header.revision,
    size_bytes: Number(status.dbSize ?? 0), size_in_use_bytes: Number(status.dbSizeInUse ?? 0),
    quota_bytes: status.dbSizeQuota > 0 ? Number(status.dbSizeQuota) : null, is_auth_enabled: true,
    alarms: (status.errors ?? []).flatMap(error => /alarm:(\w+)/.exec(error)?.[1] ?? []).map(alarm => ({alarm})),
    members: members.map(member => ({id: hexId(member.ID), name: member.name ?? '', is_learner: member.isLearner,
      client_urls: member.clientURLs ?? [], lag_entries: null})),
  };
}

export async function readCluster() {
  try {
    cluster.facts = await (cluster.isRoot ? accounting('cluster') : commonFacts());
  } catch (failure) {
    if (!failure.isDenied || !cluster.isRoot) throw failure;
    cluster.isRoot = false;
    await readCluster();
  }
}
