#include "cli/aliases.h"

namespace moldau::cli {

namespace {

constexpr Alias known_aliases[] = {
    // Commands. rpk starts to consume at the beginning.
    {"topic", "consume", "/consume --prefer-beginning"},
    {"topic", "produce", "/produce"},
    {"topic", "alter-config", "alter"},
    {"topic", "trim-prefix", "trim"},
    {"topic", "empty", "trim --all"},
    {"topic", "purge", "", "To delete all records and keep the topic: moldau topic trim NAME --all"},
    {"topic", "truncate", "", "To delete all records and keep the topic: moldau topic trim NAME --all"},
    {"group", "lag", "",
     "moldau group list shows the lag of every group, and moldau group describe NAME that of each partition"},
    {"group", "reset-offsets", "seek"},
    {"cluster", "info", "brokers"},
    {"cluster", "metadata", "brokers"},
    {"cluster", "health", "status"},
    {"cluster", "logdirs", "", "Use: moldau directory list"},
    {"cluster", "quotas", "", "Use: moldau quota list, or moldau quota set"},
    {"cluster config", "get", "", "moldau cluster config lists the changed settings; --broker ID --all lists all"},
    {"cluster config", "set", "", "Use: moldau cluster config --set KEY=VALUE"},
    {"profile", "current", "show"},
    {"profile", "print", "show"},
    {"", "security", "", "Use: moldau acl, or moldau user"},
    {"", "ls", "list"},
    {"", "rm", "delete"},
    {"", "rm", "remove"},
    {"", "remove", "delete"},
    {"", "delete", "remove"},
    {"", "create", "add"},
    {"", "add", "create"},
    {"", "show", "describe"},
    {"", "describe", "show"},

    // Options of single commands.
    {"consume", "-c", "--count"},
    {"consume", "--num", "--count"},
    {"consume", "--max-messages", "--count"},
    {"consume", "-G", "--group"},
    {"consume", "--partition", "--partitions"},
    {"consume", "--include", "--regex"},
    {"consume", "--read-committed", "--isolation=read_committed"},
    {"consume", "--isolation-level", "--isolation"},
    {"consume", "-K", "", "To print keys, use -f key-value, or a template such as -f '%k:%v'"},
    {"consume", "-q", "", "Leave it out: only records go to standard output. --quiet counts them without printing"},
    {"consume", "-u", "", "Leave it out: the output is flushed after every fetch"},
    {"consume", "--property", "", "Choose what to print with a template, such as -f '%T %k %v'"},
    {"produce", "--compression", "--codec"},
    {"produce", "-Z", "--null="},
    {"produce", "--tombstone", "--null="},
    {"produce", "-l", "", "Redirect the file: moldau produce TOPIC < FILE"},
    {"topic create", "--replicas", "--replication-factor"},
    {"topic create", "--topic-config", "--set"},
    {"topic create", "-d", "--dry-run"},
    {"topic alter", "-s", "--set"},
    {"topic alter", "-d", "--unset"},
    {"topic alter", "--delete", "--unset"},
    {"topic alter", "--append", "", "Set the whole list: --set KEY=A,B"},
    {"topic alter", "--subtract", "", "Set the whole list: --set KEY=A,B"},
    {"topic add-partitions", "--num", "--count"},
    {"topic describe", "-a", "--all"},
    {"topic describe", "-c", "--all"},
    {"topic describe", "-p", "", "Leave it out: the partitions are always shown"},
    {"topic list", "-i", "--internal"},
    {"topic", "-c", "--set"},
    {"topic", "--config", "--set"},
    {"topic", "--partition", "--partitions"},
    {"group seek", "--to=start", "--to-earliest"},
    {"group seek", "--to=end", "--to-latest"},
    {"group seek", "--to", "", "Use --to-earliest, --to-latest, --to-time TIME or --to-offset OFFSET"},
    {"group seek", "--topics", "", "Use --topic, with spaces between several topics"},
    {"group seek", "-t", "--topic"},

    // The topic as an option.
    {"consume", "-t", positional_alias},
    {"consume", "--topic", positional_alias},
    {"produce", "-t", positional_alias},
    {"produce", "--topic", positional_alias},
    {"topic", "-t", positional_alias},
    {"topic", "--topic", positional_alias},

    // Options of any command.
    {"", "--brokers", "--bootstrap-server"},
    {"", "--bootstrap-servers", "--bootstrap-server"},
    {"", "--broker-list", "--bootstrap-server"},
    {"", "--dry", "--dry-run"},
    {"", "--no-confirm", "--yes"},
    {"", "-J", "--json"},
    {"", "--format=json", "--json"},
    {"", "-V", "--version"},
    {"", "-F", "", "Use -C FILE, with the keys of Kafka's Java client; -X also takes those of librdkafka"},
    {"", "--password", "", "Use -X user=NAME -X pass=PASSWORD, or store both with: moldau profile create --user NAME"},
    {"", "--tls-enabled", "", "Use -X tls.enabled=true"},
    {"", "-P", "", "To produce: moldau produce TOPIC"},
    {"", "-G", "", "To consume in a group: moldau consume TOPIC --group NAME"},
    {"", "-L", "", "Use: moldau cluster brokers, moldau topic list, or moldau topic describe TOPIC"},
    {"", "-Q", "", "To find the offset of a time: moldau consume TOPIC:PARTITION --since TIME -n 1 -f %o"},
    // Applies if no file follows.
    {"", "-C", "", "-C names a client properties file. To consume: moldau consume TOPIC"},
};

}  // namespace

std::span<const Alias> aliases() { return known_aliases; }

}  // namespace moldau::cli
