using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;
using Quorate.StateMachines.Common;

namespace Quorate.Maintenance;

/// <summary><c>quorate alarm list|disarm</c>. The output is etcdctl's.</summary>
internal static class AlarmCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create() => new Verb(
        "alarm", "List and clear the alarms of a keyspace, such as NOSPACE when it has exceeded its quota.",
        "quorate alarm list", "quorate alarm disarm --keyspace team-a")
    {
        Subcommand("list", "List the active alarms.", disarms: false),
        Subcommand(
            "disarm",
            "Clear all alarms and print those that were cleared. An alarm is raised again if its cause remains. "
            + "Exit code 5 if the outcome is unknown.",
            disarms: true),
    };

    private static Verb Subcommand(string name, string description, bool disarms)
    {
        var (endpoints, timeout, format) = (Common.Endpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(name, description, $"quorate alarm {name}", $"quorate alarm {name} --keyspace team-a")
        {
            endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            using RpcClient client = Common.Client(parsed, endpoints);
            AlarmResponse active =
                await VerbCalls.CallAsync(client, Rpcs.Alarm, new AlarmRequest(), wait, isWrite: false, stop);
            TextWriter output = parsed.InvocationConfiguration.Output;
            bool isJson = Common.IsJson(parsed, format);
            foreach (AlarmMember alarm in active.Alarms)
            {
                if (disarms) { await DisarmAsync(client, alarm, wait, stop); }
                if (!isJson) { output.WriteLine(RpcErrors.AlarmText(new(alarm.MemberID, (KvAlarmType)alarm.Alarm))); }
            }

            if (isJson) { KvOutput.Json(output, active); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Task<AlarmResponse> DisarmAsync(
        RpcClient client, AlarmMember alarm, TimeSpan wait, CancellationToken stop)
    {
        var request = new AlarmRequest
        {
            Action = AlarmRequest.Types.AlarmAction.Deactivate,
            MemberID = alarm.MemberID,
            Alarm = alarm.Alarm,
        };
        return VerbCalls.CallAsync(client, Rpcs.Alarm, request, wait, isWrite: true, stop);
    }
}
