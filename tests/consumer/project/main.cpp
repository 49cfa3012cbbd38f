// SPDX-License-Identifier: Apache-2.0
int try_store(const char* url);

int main(int argc, char** argv) {
  return try_store(argc > 1 ? argv[1] : "sqlite:leases.db");
}
