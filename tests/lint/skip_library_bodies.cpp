// SPDX-License-Identifier: Apache-2.0
//
// A plugin that makes clang skip the bodies of functions in system headers.
// Parsing and instantiating them would take most of clang-tidy's time.
#include <clang/AST/ASTConsumer.h>
#include <clang/Frontend/CompilerInstance.h>
#include <clang/Frontend/FrontendPluginRegistry.h>

#include <memory>
#include <string>
#include <vector>

namespace {

class chooser : public clang::ASTConsumer {
public:
  /// clang asks only about functions that are neither constexpr nor `auto`.
  bool shouldSkipFunctionBody(clang::Decl* x) override {
    return x->getASTContext().getSourceManager().isInSystemHeader(
      x->getLocation());
  }
};

class skip_library_bodies : public clang::PluginASTAction {
public:
  std::unique_ptr<clang::ASTConsumer>
  CreateASTConsumer(clang::CompilerInstance& compiler,
                    llvm::StringRef) override {
    compiler.getFrontendOpts().SkipFunctionBodies = true;
    return std::make_unique<chooser>();
  }

  bool ParseArgs(const clang::CompilerInstance&,
                 const std::vector<std::string>&) override {
    return true;
  }

  ActionType getActionType() override {
    return AddBeforeMainAction;
  }
};

const clang::FrontendPluginRegistry::Add<skip_library_bodies> registered{
  "leasehold-skip-library-bodies", "Skips the bodies in system headers"};

} // namespace
