using System.Collections.Immutable;

namespace Quorate.Redis.Machine;

/// <summary>The table of the JSON commands.</summary>
internal static class JsonCommands
{
    private const int Any = int.MaxValue;

    public static readonly ImmutableArray<CommandSpec> Table =
    [
        Write("json.arrappend", 4, Any, "mw", JsonEdits.ArrayAppend),
        Read("json.arrindex", 4, 6, JsonReads.ArrayIndex),
        Write("json.arrinsert", 5, Any, "mw", JsonEdits.ArrayInsert),
        Read("json.arrlen", 2, 3, JsonReads.ArrayLength),
        Write("json.arrpop", 2, 4, "w", JsonEdits.ArrayPop),
        Write("json.arrtrim", 5, 5, "w", JsonEdits.ArrayTrim),
        Write("json.clear", 2, 3, "w", JsonWrites.Clear),
        new("json.debug", -2, "", "0,0,0", "-", "8.0", "json"),
        new("json.debug|help", 2, "r", "0,0,0", "-", "8.0", "read json", static call =>
            Help.Write(call.Reply, "MEMORY <key> [<path>]", "    Return the stored size of a value in bytes.")),
        new("json.debug|memory", -3, "r", "2,2,1", "@2:0/1 RO", "8.0", "read json", Handler(4, JsonReads.Memory)),
        Write("json.del", 2, 3, "w", JsonWrites.Delete),
        Write("json.forget", 2, 3, "w", JsonWrites.Delete),
        Read("json.get", 2, Any, JsonReads.Get),
        Write("json.merge", 4, 4, "mw", JsonWrites.Merge),
        new("json.mget", -3, "r", "1,-2,1", "@1:-2/1 RO", "8.0", "read json", Handler(Any, JsonReads.GetMany)),
        new("json.mset", -4, "mw", "1,-1,3", "@1:-1/3 RW", "8.0", "write json", Handler(Any, JsonWrites.SetMany)),
        Write("json.numincrby", 4, 4, "w", JsonEdits.Increment),
        Write("json.nummultby", 4, 4, "w", JsonEdits.Multiply),
        Read("json.objkeys", 2, 3, JsonReads.ObjectKeys),
        Read("json.objlen", 2, 3, JsonReads.ObjectLength),
        Read("json.resp", 2, 3, JsonReads.Resp),
        Write("json.set", 4, Any, "mw", JsonWrites.Set),
        Write("json.strappend", 3, 4, "mw", JsonEdits.StringAppend),
        Read("json.strlen", 2, 3, JsonReads.StringLength),
        Write("json.toggle", 3, 3, "w", JsonEdits.Toggle),
        Read("json.type", 2, 3, JsonReads.Type),
    ];

    private static CommandSpec Read(string name, int minWords, int maxWords, Action<JsonCall> run) =>
        new(name, -minWords, "r", "1,1,1", "@1:0/1 RO", "8.0", "read json", Handler(maxWords, run));

    private static CommandSpec Write(string name, int minWords, int maxWords, string flags, Action<JsonCall> run)
    {
        int arity = minWords == maxWords ? minWords : -minWords;
        return new(name, arity, flags, "1,1,1", "@1:0/1 RW", "8.0", "write json", Handler(maxWords, run));
    }

    private static CommandHandler Handler(int maxWords, Action<JsonCall> run) => call =>
    {
        using var json = new JsonCall(call);
        try
        {
            if (call.Count > maxWords) { call.Refuse(Errors.Arity(call.Spec.Name)); }
            else { run(json); }
        }
        catch (JsonRefusalException refusal)
        {
            call.Refuse(refusal.Message);
        }
    };
}
