// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/sqlite_mount.hpp"

#include "leasehold/session/session_error.hpp"
#include "leasehold/sql/sqlite_file.hpp"

#include <sys/vfs.h>

#include <algorithm>
#include <array>
#include <cstdint>

namespace leasehold::internal {

namespace {

struct file_system {
  /// What statfs(2) reports. <linux/magic.h> has only some of these.
  std::uint32_t type;
  const char* name;
};

constexpr auto shared_file_systems = std::to_array<file_system>({
  {0x01021997, "9p"},
  {0x61636673, "ACFS"},
  {0x5346414F, "AFS"},
  {0x6B414653, "AFS"},
  {0x19830326, "BeeGFS"},
  {0x00C36400, "Ceph"},
  {0x73757245, "Coda"},
  {0x65735546, "FUSE, such as virtiofs or sshfs"},
  {0x01161970, "GFS2"},
  {0x47504653, "GPFS"},
  {0x013111A8, "IBRIX"},
  {0x0BD00BD0, "Lustre"},
  {0x00006969, "NFS"},
  {0x7461636F, "OCFS2"},
  {0x20030528, "OrangeFS"},
  {0xAAD7AAEA, "PanFS"},
  {0x7C7C6673, "a shared folder of Parallels"},
  {0x0000517B, "SMB"},
  {0xFE534D42, "SMB"},
  {0xFF534D42, "SMB"},
  {0xBEEFDEAD, "StorNext"},
  {0x786F4256, "a shared folder of VirtualBox"},
  {0xBACBACBC, "a shared folder of VMware"},
});

/// Null if `path` is on another file system, or does not exist.
const char* shared_file_system_at(const std::string& path) {
  struct statfs disk {};

  if (::statfs(path.c_str(), &disk) != 0)
    return nullptr;
  const auto* found = std::ranges::find(shared_file_systems,
                                        static_cast<std::uint32_t>(disk.f_type),
                                        &file_system::type);
  return found != shared_file_systems.end() ? found->name : nullptr;
}

} // namespace

fallible<> check_mount(const std::string& path) {
  // A file may be a mount of its own, and its log lies beside it.
  auto file = target_of_links(path);
  for (const auto& place : {file, directory_of(file)})
    if (const auto* name = shared_file_system_at(place))
      return fail_with(
        ec::config_invalid,
        std::string{"is on a shared or network file system ("} + name
          + "), where SQLite cannot keep two holders apart; move the file "
            "to a local disk, or use a database server; if all processes "
            "use this one mount, on one machine, give the URL the parameter "
          + single_mount_key + "=on");
  return {};
}

void refuse_shared_mount(const std::string& path) {
  if (auto checked = check_mount(path); !checked)
    throw session_error{ec::store_failed, path + ' ' + checked.error().detail,
                        ec::config_invalid};
}

} // namespace leasehold::internal
