// The part of /accounting/setup that only `metastore doctor` needs: a member's settings, and how much room it has left.
#ifndef METASTORE_SERVER_ACCOUNTING_SETUP_PAGE_H_
#define METASTORE_SERVER_ACCOUNTING_SETUP_PAGE_H_

#include "core/base/json_text.h"
#include "server/accounting/pages.h"

namespace metastore::server {

void write_setup(const AccountingSources& sources, JsonText& json);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_ACCOUNTING_SETUP_PAGE_H_
