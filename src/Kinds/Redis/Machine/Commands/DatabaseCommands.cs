namespace Quorate.Redis.Machine;

/// <summary>Databases as a whole, and what scripts and transactions ask of the server: they are answered in the order of the log too.</summary>
internal static class DatabaseCommands
{
    public static void Select(Call call)
    {
        if (!KeyCommands.TryDatabase(call, 1, out int database)) { return; }
        call.Data.Database = database;
        call.Reply.Ok();
    }

    public static void FlushOne(Call call) => Flush(call, isAll: false);

    public static void FlushAll(Call call) => Flush(call, isAll: true);

    public static void Size(Call call)
    {
        long count = call.Data.AllShards().Sum(shard => shard[call.Data.Database].Keys);
        if (call.HidesKeys)
        {
            using var walk = new KeyWalk(call.Data, from: 0);
            for (count = 0; walk.Next();) { count += call.Hides(walk.Key) ? 0 : 1; }
        }

        call.Reply.Integer(count);
    }

    public static void Swap(Call call)
    {
        if (!TrySwapped(call, 1, "first", out long first)) { return; }
        if (!TrySwapped(call, 2, "second", out long second)) { return; }
        if (first is < 0 or >= StateHead.Databases || second is < 0 or >= StateHead.Databases)
        {
            call.Refuse(Errors.DatabaseRange);
            return;
        }

        foreach (StateHead head in call.Data.AllShards())
        {
            (head[(int)first], head[(int)second]) = (head[(int)second], head[(int)first]);
        }

        call.Data.IsHeadChanged = true;
        call.Data.Deletions?.DeletedAny(call.Data.Index);
        if (call.Runner.IsAtomic && call.Data.Draft is null && first != second)
        {
            WatchBook.NoteSwap(call.Data, (int)first, (int)second);
        }

        call.Data.Listener?.Renewed();
        call.Data.Keep((int)first, "swapdb"u8);
        call.Data.Keep((int)second, "swapdb"u8);
        call.Reply.Ok();
    }

    // The door sends WATCH through the log only to mark absent keys. It reads their versions from a view afterwards.
    public static void Watch(Call call)
    {
        if (!call.Runner.IsAtomic || call.IsNested || call.Data.Draft is not null)
        {
            call.Refuse("ERR 'watch' is answered by the connection, not here");
            return;
        }

        for (int i = 1; i < call.Count; i++)
        {
            call.Data.Begin();
            Entry entry = call.Open(i);
            call.Data.Watches!.Mark(call.Data.Writer, entry);
        }

        call.Reply.Ok();
    }

    public static void Time(Call call)
    {
        call.Reply.Array(2);
        call.Reply.BulkInteger(call.Data.UnixTime / 1000);
        call.Reply.BulkInteger(call.Data.UnixTime % 1000 * 1000);
    }

    public static void Ping(Call call)
    {
        if (call.Count > 2) { call.Refuse(Errors.Arity("ping")); }
        else if (call.Count == 2) { call.Reply.Bulk(call[1]); }
        else { call.Reply.Simple("PONG"u8); }
    }

    public static void Echo(Call call) => call.Reply.Bulk(call[1]);

    public static void Publish(Call call)
    {
        call.Data.NoteHeld(call[1].Length + call[2].Length);
        call.Data.Listener?.Published(call[1], call[2], call.Spec.Name == "spublish");
        var subscribers = new SubscriberTable(call.Data.Store);
        long receivers = subscribers.CountReceivers(call[1], call.Spec.Name == "spublish");
        call.Reply.Integer(call.Runner.Confinement?.Published(receivers) ?? receivers);
        call.Data.Cost += subscribers.Cost;
    }

    private static bool TrySwapped(Call call, int index, string which, out long database) =>
        (Numbers.TryInteger(call[index], out database) && (call.IsLegacy || database == unchecked((int)database))) ||
        call.Refuse($"ERR invalid {which} DB index");

    private static void Flush(Call call, bool isAll)
    {
        if (call.Count > 2 || (call.Count == 2 && !call.Is(1, "SYNC"u8) && !call.Is(1, "ASYNC"u8)))
        {
            call.Refuse(Errors.Syntax);
            return;
        }

        for (int i = 0; i < StateHead.Databases; i++)
        {
            if (isAll || i == call.Data.Database) { call.Data.Flush(i); }
        }

        if (call.Data.Listener is { IsListening: true } listener)
        {
            listener.Flushed(isAll ? IChangeListener.AllDatabases : call.Data.Database);
        }

        call.Reply.Ok();
    }
}
