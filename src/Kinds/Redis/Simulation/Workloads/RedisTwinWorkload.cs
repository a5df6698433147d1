using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Registers that each consist of three keys in different slots. MSET, MSETNX and DEL write all three, so MGET, EXISTS
/// and DEL must find them alike, and GET may read any of them.
/// </summary>
public sealed record RedisTwinWorkload() : RedisWorkload("register")
{
    private const long Twins = 3;

    private int _values;

    /// <inheritdoc/>
    public override string Name => "redis-twins";

    private protected override bool CrossesSlots => true;

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        foreach (string name in Enumerable.Range(0, Keys).Select(NameOf))
        {
            foreach (string key in KeysOf(name))
            {
                ReadEverywhere(cluster, ["GET", key], value => NoteRead(cluster, "read", name, null, ValueOf(value)));
            }
        }
    }

    private protected override void Ask(Session session)
    {
        string name = NameOf(session.Random.Below(Keys));
        string[] keys = KeysOf(name);
        int value = ++_values;
        string[] pairs = [.. keys.SelectMany(key => new[] { key, Text(value) })];
        (string Function, JsonNode? Argument, string[] Command) call = session.Random.Below(8) switch
        {
            0 => ("write", value, ["MSET", .. pairs]),
            1 => ("cas", new JsonArray(null, value), ["MSETNX", .. pairs]),
            2 or 3 => ("write", null, ["DEL", .. keys]),
            4 => ("read", null, ["EXISTS", .. keys]),
            5 => ("read", null, ["GET", keys[session.Random.Below(keys.Length)]]),
            _ => ("read", null, ["MGET", .. keys]),
        };
        HistoryOperation asked = session.Begin(call.Function, name, call.Argument);
        session.Send(
            answers =>
            {
                if (answers[0].Fate == Fate.Done) { Take(session, asked, call.Command[0], answers[0].Reply); }
                else { session.NotDone(asked, answers[0].Fate); }
                session.Idle();
            },
            call.Command);
    }

    private static void Take(Session session, HistoryOperation asked, string command, object? reply)
    {
        bool areAlike = command switch
        {
            "MGET" => ((object?[])reply!).Distinct().Count() == 1,
            "DEL" or "EXISTS" => reply is 0L or Twins,
            _ => true,
        };
        session.Cluster.Demand(areAlike, SimCheck.Histories, $"{command} has found half of a write to {asked.Key}");
        switch (command)
        {
            case "MGET": session.Ok(asked, ValueOf(((object?[])reply!)[0])); break;
            case "GET": session.Ok(asked, ValueOf(reply)); break;
            case "MSETNX": session.Ok(asked, null, ("applied", reply is 1L)); break;
            case "EXISTS" when reply is Twins: session.Refused(asked); break; // The model has no read of "some value".
            default: session.Ok(asked); break;
        }
    }

    private static JsonValue? ValueOf(object? reply) => reply is null ? null : JsonValue.Create(Number(reply));

    private static string NameOf(int register) => $"twin{Text(register)}";

    private static string[] KeysOf(string name) => [name + ".a", name + ".b", name + ".c"];
}
