# The checker of histories, for the simulator, for tests with real processes
# and for anybody: leasehold-check.
add_library(proof_checker STATIC checker.cpp entity_checker.cpp history.cpp)
target_include_directories(proof_checker PUBLIC "${PROJECT_SOURCE_DIR}/tests")
target_link_libraries(proof_checker
  PUBLIC leasehold::backends
  PRIVATE nlohmann_json::nlohmann_json leasehold_warnings)
# It reads millions of lines, whatever LEASEHOLD_TEST_FLAGS say.
target_compile_options(proof_checker PRIVATE -O1)
leasehold_unity(proof_checker)

add_executable(leasehold-check check.cpp)
target_link_libraries(leasehold-check PRIVATE proof_checker leasehold_warnings)

leasehold_add_test(checker
  SOURCES checker_test.cpp
  LINK proof_checker
  LABELS unit)

# The simulator, over the real actors.
add_library(simulator STATIC
  environment.cpp buggy_store.cpp entity_scene.cpp fleet_scenes.cpp
  fleet_users.cpp load_scene.cpp node.cpp peer_network.cpp simulation.cpp
  due_scene.cpp due_year_scene.cpp places_scene.cpp service_scene.cpp waits_scene.cpp users.cpp
  shares_scene.cpp day.cpp
  day_scenes.cpp ways.cpp check_scene.cpp check_nights_scene.cpp
  calendar_machine.cpp calendar/cron_rule.cpp calendar/oracle.cpp
  calendar/scene.cpp)
target_link_libraries(simulator
  PUBLIC proof_checker leasehold::testing
  PRIVATE leasehold_warnings)
target_compile_options(simulator PRIVATE -O1)
leasehold_unity(simulator)

add_executable(simulate simulate.cpp)
target_link_libraries(simulate
  PRIVATE simulator leasehold::sql test_paths leasehold_warnings)
# The linker takes the library's inline functions from this file.
target_compile_options(simulate PRIVATE -O1)

# The same with planted bugs. It compiles copies of all actors as two units, so
# the linker takes only the message types from the library.
set(planted "${CMAKE_CURRENT_BINARY_DIR}/planted_1.cpp"
  "${CMAKE_CURRENT_BINARY_DIR}/planted_2.cpp")
file(GLOB_RECURSE originals CONFIGURE_DEPENDS
  "${PROJECT_SOURCE_DIR}/actors/leasehold/*.cpp")
list(FILTER originals EXCLUDE REGEX
  "/(blocking|network|service)/|/(actor_store|fleet_actor|fleet_call|type_ids).cpp$")
add_custom_command(OUTPUT ${planted}
  COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/plant.py"
          "${PROJECT_SOURCE_DIR}" ${planted} ${originals}
  DEPENDS plant.py ${originals}
  VERBATIM)
add_executable(simulate_bugs simulate.cpp ${planted})
target_compile_options(simulate_bugs PRIVATE -O1)
target_compile_definitions(simulate_bugs PRIVATE
  LEASEHOLD_VERSION="${PROJECT_VERSION}")
target_link_libraries(simulate_bugs
  PRIVATE simulator leasehold::sql test_paths leasehold_warnings)
# The linker takes the library's inline functions from this file.
target_compile_options(simulate PRIVATE -O1)

# Each uses all cores.
function(add_simulation name program)
  leasehold_test(simulation.${name} COMMAND ${program} ${ARGN})
  set_tests_properties(simulation.${name} PROPERTIES
    LABELS "simulation;background" RESOURCE_LOCK simulation TIMEOUT 4800)
endfunction()

# tests/run --all plays the seeds up to `few`, and --long plays `many` new ones.
function(add_scene name few many)
  if(few)
    add_simulation(${name} simulate ${ARGN} --seeds 1-${few})
  endif()
  add_simulation(${name}.long "${CMAKE_CURRENT_SOURCE_DIR}/new_seeds" ${many}
    $<TARGET_FILE:simulate> ${ARGN})
endfunction()

add_scene(seeds 50 500)
add_scene(sqlite 4 20 --store sqlite)
add_scene(load 25 100 --scene load)
add_scene(fleet 50 250 --scene fleet)
add_scene(rolling_restart 50 200 --scene rolling)
add_scene(entities 40 200 --scene entities)
add_scene(due 5 25 --scene due)
add_scene(calendar 24 1000 --scene calendar)
add_scene(places 1 4 --scene places)
add_scene(shares 40 1000 --scene shares)
add_scene(waits 100 1000 --scene waits)
add_scene(service 30 1000 --scene service)
add_scene(check 30 1000 --scene check)
add_scene(ordinary 100 200 --scene ordinary)
add_scene(nights 1 2 --scene nights)
add_scene(table 2 4 --scene table)
add_scene(crowd 0 2 --scene crowd)
# Here an exiting process repeats an acquire just before the end of an outage.
add_simulation(ordinary.late_repeat simulate --scene ordinary --seeds 450458240-450458240)
# Here the release after a handover meets a store that stalls.
add_simulation(ordinary.stalled_release simulate --scene ordinary --seeds 664-664)
# In these two, the store's clock goes back while a failed night has attempts left.
add_simulation(due.stale_failure simulate --scene due --seeds 382796770-382796770)
add_simulation(due.stale_retry simulate --scene due --seeds 382796972-382796972)
# Here it goes back behind a night that was skipped, and then made up.
add_simulation(due.made_up simulate --scene due --seeds 712476579-712476579)
# Here a holder crashes right after its grant, when all attempts are used up.
add_simulation(due.no_note simulate --scene due --seeds 538164640-538164640)
# Here a timer is due after 522 days, when a double cannot tell the ticks apart.
add_simulation(nights.late_timer simulate --scene nights --seeds 873507841-873507841)
# Here a run is stopped just before the next due time, and finished after it.
add_simulation(fleet.cut_short simulate --scene fleet --seeds 270104524-270104524)
# Here a lease is granted before the due time, and its holder hears of it after.
add_simulation(fleet.late_grant simulate --scene fleet --seeds 270204280-270204280)
# In these, a holder dies just after it has cleared a checkpoint, a checkpoint of
# a former zone is dropped, a date has succeeded in a former zone, a repeat by
# hand outlasts its zone, a start is given back after its note, a job returns
# from cron to its pool, a zone changes in mid-run, and an expression changes
# behind a dropped checkpoint. In the last six, the schedule changes of a pool
# that another one follows.
foreach(seed 74 76 95 85 217 241 354 362 300 1086 2052 2073 2112 5496)
  add_simulation(calendar.seed_${seed} simulate --scene calendar --seeds ${seed})
endforeach()
add_simulation(short simulate --seeds 521-540)
add_simulation(same_seed_same_run simulate --seeds 501-520 --times 2)
add_simulation(planted_bugs simulate_bugs --seeds 1-1000 --bug all)
