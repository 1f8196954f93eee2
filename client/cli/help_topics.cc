// The topics of `gyre help` that are no commands.
#include "client/cli/help_page.h"

namespace gyre::cli {

const std::vector<HelpTopic>& HelpTopics() {
  static const std::vector<HelpTopic> kTopics = {
      {"exit-codes",
       "What each exit code means",
       {{"0", "Success."},
        {"1", "A failure with no specific exit code, or a check that did not pass."},
        {"2", "The command line or the input is invalid."},
        {"3", "The key was not found."},
        {"4", "Conflict: the key has siblings, a condition failed, or another client holds the lock."},
        {"5", "Unavailable: too few nodes answered. The request had no effect, so it is safe to retry."},
        {"6",
         "Outcome unknown: a write timed out or reached too few replicas, and may still take effect. Read "
         "the key before you repeat a write that must happen only once."},
        {"7", "TLS, authentication or permission failed."}},
       "A command that writes many keys may have written some before it fails. gyre lock exits with the code "
       "of the program that it runs, and gyre shell with that of its last command."},
      {"environment",
       "Environment variables that gyre uses",
       {{"GYRE_ENDPOINTS", "The nodes to connect to, like --endpoints"},
        {"GYRE_PROFILE", "The saved connection to use, like --profile"},
        {"GYRE_REGION", "The region to send requests to, like --region"},
        {"GYRE_KEYSPACE", "The keyspace, like --keyspace"},
        {"GYRE_OUTPUT", "The output format, like --output"},
        {"GYRE_TIMEOUT", "The timeout of each request, like --timeout"},
        {"GYRE_CA", "The CA certificate, like --ca"},
        {"GYRE_CERT", "Your certificate, like --cert"},
        {"GYRE_KEY", "Your private key, like --key"},
        {"GYRE_PASSPHRASE_FILE", "For encrypted backups, like --passphrase-file. It must not be empty"},
        {"GYRE_PASSPHRASE_COMMAND", "For encrypted backups, like --passphrase-command. It must not be empty"},
        {"GYRE_LOCK_TOKEN", "The fencing token, which gyre lock sets for the program that it runs"},
        {"NO_COLOR", "Turns colour off if it is not empty"},
        {"XDG_CONFIG_HOME", "The directory that holds gyre/profiles.toml (default ~/.config)"},
        {"XDG_STATE_HOME", "Where a restore keeps its checkpoint (default ~/.local/state)"},
        {"AWS_...",
         "For backups in S3: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN, AWS_REGION, "
         "AWS_ENDPOINT_URL, AWS_PROFILE, AWS_CA_BUNDLE and AWS_MAX_ATTEMPTS. The files in ~/.aws are read "
         "too"},
        {"S3_...",
         "For backups in S3: S3_ADDRESSING_STYLE, S3_STORAGE_CLASS, S3_SSE, S3_SSE_KMS_KEY_ID and "
         "S3_STALL_SECONDS"}},
       "An option overrides its variable, and so does a profile that you name with --profile. Variables "
       "override any other profile. An empty variable counts as unset."},
      {"terms",
       "A glossary of Gyre's terms",
       {{"keyspace", "A named set of keys with its own N, R and W."},
        {"N, R, W",
         "N is the replication factor: how many nodes store a key. R and W are the consistency levels: how "
         "many replicas must answer a read, and acknowledge a write."},
        {"siblings",
         "Values of one key that were put concurrently, with contexts. All are kept until a write replaces "
         "them."},
        {"context", "Identifies the values that a get returned. A put with it replaces exactly those."},
        {"dot", "The id of one write."},
        {"linearizable", "Every read sees the latest write. Conditions, locks and counters need this."},
        {"sloppy",
         "A quorum in which a fallback node may stand in for a replica that is down. By default a quorum is "
         "strict, and counts only the key's replicas."},
        {"hint", "A write stored for later delivery to a replica that missed it (hinted handoff)."},
        {"token, range", "Keys are hashed onto a ring. The nodes' tokens divide it into ranges."},
        {"layout",
         "The members, their tokens and the keyspaces. Each change increments its version, the epoch."},
        {"rebalance", "Moving keys to their new replicas, after a plan was applied."},
        {"refill", "Copying data from the other replicas to a node that has lost its store."},
        {"anti-entropy",
         "Background repair: replicas compare Merkle trees, and exchange the rows that differ."},
        {"converged", "All members are up, and nothing is left to repair or move."},
        {"tombstone", "The marker that a delete leaves, kept until all replicas have seen it."}},
       "The manual's page on concepts explains how these work together."}};
  return kTopics;
}

}  // namespace gyre::cli
