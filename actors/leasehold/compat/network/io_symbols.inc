// SPDX-License-Identifier: Apache-2.0
//
// The functions of libcaf_io 0.17.6 that this folder calls, so that the program
// can load it on demand. apps/libraries/caf_io.cpp has the conditions.
LEASEHOLD_FORWARD_SYMBOL(make_broker,
                         "_ZN3caf2io11basp_brokerC1ERNS_12actor_configE")
LEASEHOLD_FORWARD_SYMBOL(end_routes, "_ZN3caf2io4basp13routing_tableD1Ev")
LEASEHOLD_FORWARD_SYMBOL(is_valid, "_ZN3caf2io4basp5validERKNS1_6headerE")
LEASEHOLD_FORWARD_SYMBOL(heartbeat,
                         "_ZN3caf2io4basp8instance15write_heartbeatEPNS_"
                         "14execution_unitERSt6vectorIcSaIcEE")
LEASEHOLD_FORWARD_SYMBOL(
  publish, "_ZN3caf2io4basp8instance19add_published_actorEtNS_13intrusive_"
           "ptrINS_19actor_control_blockEEESt3setINSt7__cxx1112basic_"
           "stringIcSt11char_traitsIcESaIcEEESt4lessISC_ESaISC_EE")
LEASEHOLD_FORWARD_SYMBOL(client_handshake,
                         "_ZN3caf2io4basp8instance22write_client_handshakeEPNS_"
                         "14execution_unitERSt6vectorIcSaIcEEh")
LEASEHOLD_FORWARD_SYMBOL(server_handshake,
                         "_ZN3caf2io4basp8instance22write_server_handshakeEPNS_"
                         "14execution_unitERSt6vectorIcSaIcEENS_8optionalItEE")
LEASEHOLD_FORWARD_SYMBOL(make_callee,
                         "_ZN3caf2io4basp8instance6calleeC2ERNS_12actor_"
                         "systemERNS_14proxy_registry7backendE")
LEASEHOLD_FORWARD_SYMBOL(end_callee, "_ZN3caf2io4basp8instance6calleeD2Ev")
LEASEHOLD_FORWARD_SYMBOL(
  handle, "_ZN3caf2io4basp8instance6handleEPNS_14execution_unitENS0_"
          "17connection_handleERNS1_6headerEPSt6vectorIcSaIcEE")
LEASEHOLD_FORWARD_SYMBOL(
  dispatch, "_ZN3caf2io4basp8instance8dispatchEPNS_14execution_unitERKNS_"
            "13intrusive_ptrINS_19actor_control_blockEEERKSt6vectorIS7_SaIS7_"
            "EERKNS_7node_idEmhNS_10message_idERKNS_7messageE")
LEASEHOLD_FORWARD_SYMBOL(
  make_instance,
  "_ZN3caf2io4basp8instanceC1EPNS0_15abstract_brokerERNS2_6calleeE")
LEASEHOLD_FORWARD_SYMBOL(
  make_middleman,
  "_ZN3caf2io9middleman4makeERNS_12actor_systemENS_6detail9type_listIJEEE")
