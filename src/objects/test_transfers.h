// Transfers with scripted responses, for the simulator.
#pragma once

#include <gtest/gtest.h>

#include <deque>

#include "runtime/shard.h"
#include "runtime/transfers.h"

namespace moldau::objects {

struct ScriptedTransfers final : runtime::Transfers {
  using Outcome = runtime::TransferResult;

  void respond(int status, std::string_view body = "", decltype(runtime::TransferResponse::headers) headers = {}) {
    script.emplace_back(runtime::TransferResponse{status, std::move(headers), to_bytes(body)});
  }

  // Refuses the connection once the script has ended.
  runtime::task<Outcome> send(runtime::TransferRequest request) override {
    std::string text = request.method + " " + request.url + "\n";
    for (const std::string& header : request.headers) text += header + "\n";
    requests.push_back(text + std::string(as_text(request.body.bytes)));
    co_await runtime::sleep_ms(10);
    if (script.empty()) co_return fail(runtime::TransferError{.message = "connection refused"});
    Outcome outcome = std::move(script.front());
    script.pop_front();
    co_return outcome;
  }
  runtime::FileSystem& mounted_files() override { MOLDAU_UNREACHABLE("not scripted"); }
  [[nodiscard]] std::string environment_variable(const std::string& name) const override {
    return variables.contains(name) ? variables.at(name) : "";
  }

  std::map<std::string, std::string> variables;
  std::deque<Outcome> script;
  std::vector<std::string> requests;  // each with its method, URL, headers and body
};

}  // namespace moldau::objects
