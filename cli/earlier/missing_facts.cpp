#include "cli/earlier/missing_facts.hpp"

#include "messages/causes.hpp"

namespace custos::cli {

error explain_missing_filter(error why) {
  if (why.code != errc::invalid_argument)
    return why;
  return make_error(why.code,
                    "this coordinator cannot filter by what hosts run. Upgrade it and the nodes");
}

error explain_missing_details(error why) {
  if (why.code != errc::not_found || why.reason == cause::no_such_object)
    return why;
  return make_error(why.code, "this coordinator is too old for `custos host show`. Upgrade it, or "
                              "use `custos host status`");
}

} // namespace custos::cli
