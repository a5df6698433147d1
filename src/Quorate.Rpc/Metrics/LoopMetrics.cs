using System.Globalization;
using Quorate.Doors.Metrics;
using Quorate.Node;

namespace Quorate.Rpc.Metrics;

/// <summary>The metrics of the work that limits how many processors a member can use.</summary>
internal static class LoopMetrics
{
    public static void Write(MetricsText page, NodeCounters counters)
    {
        page.One(
            "quorate_loop_cpu_seconds_total", "counter",
            "CPU time of all loops together. Loops run Raft and apply writes.", counters.LoopCpuTime.TotalSeconds);
        PerLoop(
            "quorate_loop_busy_seconds_total", "counter",
            "CPU time of each loop. At a rate near 1, the loop limits the throughput of its shards.",
            static loop => loop.CpuTime.TotalSeconds);
        PerLoop("quorate_loop_turns_total", "counter", "Turns of each loop.", static loop => loop.Turns);
        PerLoop("quorate_loop_replicas", "gauge", "Replicas that each loop serves.", static loop => loop.Replicas);
        page.One(
            "quorate_control_turns_total", "counter",
            "Pauses of all loops for work that concerns several shards, such as placement.", counters.ControlTurns);
        page.One(
            "quorate_control_turn_seconds_total", "counter",
            "Time that the work in those pauses has taken.", counters.ControlTime.TotalSeconds);
        page.One(
            "quorate_log_sync_cpu_seconds_total", "counter",
            "CPU time of the log's writes and fsyncs. One runs at a time.", counters.SyncCpuTime.TotalSeconds);

        void PerLoop(string name, string type, string help, Func<LoopCounters, double> value)
        {
            page.Begin(name, type, help);
            for (int i = 0; i < counters.Loops.Count; i++)
            {
                page.Sample(name, value(counters.Loops[i]), ("loop", i.ToString(CultureInfo.InvariantCulture)));
            }
        }
    }
}
