#include "cli/commands.h"

namespace moldau::cli {

void add_topic(Command app, Context& context) {
  Command topic = app.add_command(
      "topic", "Create, list, describe, alter, trim and delete topics; cancel pending scheduled records");
  add_topic_create(topic, context);
  add_topic_list(topic, context);
  add_topic_describe(topic, context);
  add_topic_alter(topic, context);
  add_topic_add_partitions(topic, context);
  add_topic_trim(topic, context);
  add_topic_cancel(topic, context);
  add_topic_delete(topic, context);
}

}  // namespace moldau::cli
