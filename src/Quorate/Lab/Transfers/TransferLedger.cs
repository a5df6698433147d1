using System.Globalization;
using System.Text.Json.Nodes;

namespace Quorate.Lab.Transfers;

/// <summary>
/// Checks the transfers of one run at each audit, and then forgets them. Transfers.md explains the check. Thread-safe.
/// </summary>
/// <param name="opening">The audit whose transaction has reset the accounts.</param>
internal sealed class TransferLedger(Audit opening)
{
    /// <summary>The number of accounts.</summary>
    public const int Accounts = 8;

    /// <summary>What each account holds at first.</summary>
    public const int OpeningBalance = 100;

    /// <summary>No transfer or audit begins while so many wait for their check.</summary>
    public const int MaxUnchecked = 1000;

    private const int MaxQuoted = 80;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Entry> _transfers = new(StringComparer.Ordinal);
    private readonly Queue<(Audit Audit, long?[] Balances, long?[] Places)> _audits = [];
    private readonly long[] _balances = [.. Enumerable.Repeat<long>(OpeningBalance, Accounts)];
    private readonly long[] _outcomes = new long[3];
    private readonly long?[] _lengths = new long?[2]; // Of each journal since the opening audit.
    private long _lastNumber = opening.Number;
    private long _checked;
    private long _checkedAudits;
    private long _unknownInAll;
    private long _unknownInNone;
    private long? _total;

    /// <summary>The first violation, in a sentence; null if there is none.</summary>
    public string? Violation { get; private set; }

    /// <summary>True if every transfer has been checked.</summary>
    public bool IsSettled
    {
        get { lock (_gate) { return _transfers.Count == 0; } }
    }

    private bool IsFull => _transfers.Count >= MaxUnchecked || _audits.Count >= MaxUnchecked;

    /// <summary>Begins a transfer. Returns null if the check is too far behind.</summary>
    public Transfer? Begin(int from, int to, int amount)
    {
        lock (_gate)
        {
            if (IsFull) { return null; }
            var transfer = new Transfer(++_lastNumber, from, to, amount);
            _transfers.Add(transfer.Text, new(transfer));
            return transfer;
        }
    }

    /// <summary>Records the outcome of a transfer.</summary>
    public void End(Transfer transfer, TransferOutcome outcome)
    {
        lock (_gate)
        {
            _transfers[transfer.Text].Outcome = outcome;
            _outcomes[(int)outcome]++;
        }
    }

    /// <summary>Begins an audit. Returns null if too many wait for the journals.</summary>
    public Audit? BeginAudit()
    {
        lock (_gate)
        {
            if (_audits.Count >= MaxUnchecked) { return null; }
            long number = ++_lastNumber;
            IEnumerable<Entry> running = _transfers.Values.Where(static one => one.Outcome is null);
            return new(number, running.Select(static one => one.Transfer.Number).Append(number).Min());
        }
    }

    /// <summary>Records a committed audit, before the journals are read further. Null is no valid balance.</summary>
    public void EndAudit(Audit audit, long?[] balances)
    {
        lock (_gate) { _audits.Enqueue((audit, balances, new long?[2])); }
    }

    /// <summary>Takes the next text of a journal.</summary>
    public void Read(Journal journal, string text)
    {
        lock (_gate)
        {
            if (_lengths[(int)journal] is null && text != opening.Text) { return; } // Of an earlier run.
            long place = _lengths[(int)journal] ?? 0;
            _lengths[(int)journal] = place + 1;
            Violation ??= text.StartsWith(Audit.Prefix, StringComparison.Ordinal)
                ? ReadAudit(journal, text, place)
                : ReadTransfer(journal, text, place);
            while (Violation is null && _audits.TryPeek(out var next) && next.Places is [{ } topic, { } queue])
            {
                Violation = CheckTransfers(next.Audit, topic, queue) ?? CheckBalances(next.Balances);
                _audits.Dequeue();
                _checkedAudits++;
            }
        }
    }

    /// <summary>The counts and the verdict.</summary>
    public JsonObject ToJson()
    {
        lock (_gate)
        {
            var json = new JsonObject
            {
                ["kind"] = Violation is not null ? "violated" : _checked > 0 ? "legal" : "none",
                ["acknowledged"] = _outcomes[(int)TransferOutcome.Acknowledged],
                ["refused"] = _outcomes[(int)TransferOutcome.Refused],
                ["unknown"] = _outcomes[(int)TransferOutcome.Unknown],
                ["unknownInAll"] = _unknownInAll,
                ["unknownInNone"] = _unknownInNone,
                ["checked"] = _checked,
                ["audits"] = _checkedAudits,
            };
            if (_total is { } total) { json["total"] = total; }
            if (Violation is not null) { json["violation"] = Violation; }
            return json;
        }
    }

    /// <summary>The field <c>verdict</c> of the scene, or null if no transfer has been checked yet.</summary>
    public JsonObject? ToVerdict()
    {
        lock (_gate)
        {
            return Violation is null && _checked == 0 ? null : new()
            {
                ["kind"] = Violation is null ? "legal" : "violated",
                ["text"] = Violation is null
                    ? string.Create(CultureInfo.InvariantCulture, $"atomic so far: {_checked:N0} checked")
                    : "VIOLATED: an audit failed",
                ["operations"] = (int)Math.Min(_checked, int.MaxValue),
                ["unknown"] = _outcomes[(int)TransferOutcome.Unknown],
            };
        }
    }

    private static string NameOf(Journal journal) => journal == Journal.Topic ? "topic" : "queue";

    // An audit with an unknown outcome may have left its mark too.
    private string? ReadAudit(Journal journal, string text, long place)
    {
        Audit? skipped = null;
        foreach ((Audit audit, _, long?[] places) in _audits.Where(one => one.Places[(int)journal] is null))
        {
            if (audit.Text != text)
            {
                skipped ??= audit;
                continue;
            }

            places[(int)journal] = place;
            return skipped is null ? null : $"The {NameOf(journal)} lacks the acknowledged {skipped.Text}.";
        }

        return null;
    }

    private string? ReadTransfer(Journal journal, string text, long place)
    {
        if (!_transfers.TryGetValue(text, out Entry? entry))
        {
            return $"The {NameOf(journal)} has a duplicate, a refused transfer or a foreign message: "
                + $"'{text[..Math.Min(text.Length, MaxQuoted)]}'.";
        }

        if (entry.Places[(int)journal] is not null) { return $"The {NameOf(journal)} has {text} twice."; }
        entry.Places[(int)journal] = place;
        return null;
    }

    private string? CheckTransfers(Audit audit, long topic, long queue)
    {
        foreach ((string text, Entry entry) in _transfers)
        {
            (bool isInTopic, bool isInQueue) = (entry.Places[0] < topic, entry.Places[1] < queue);
            if (isInTopic != isInQueue)
            {
                return $"Only the {NameOf(isInTopic ? Journal.Topic : Journal.Queue)} has {text}.";
            }

            if (isInTopic && !entry.IsBooked)
            {
                _balances[entry.Transfer.From] -= entry.Transfer.Amount;
                _balances[entry.Transfer.To] += entry.Transfer.Amount;
                entry.IsBooked = true;
            }

            if (entry.Transfer.Number >= audit.Fence) { continue; }
            if (entry.Problem is { } problem) { return $"{problem}: {text}."; }
            if (entry is { Outcome: TransferOutcome.Unknown, IsBooked: true }) { _unknownInAll++; }
            else if (entry.Outcome == TransferOutcome.Unknown) { _unknownInNone++; }
            _transfers.Remove(text);
            _checked++;
        }

        return null;
    }

    private string? CheckBalances(long?[] found)
    {
        const long Expected = Accounts * OpeningBalance;
        _total = found.Aggregate(0L, static (sum, balance) => unchecked(sum + (balance ?? 0)));
        int wrong = Enumerable.Range(0, Accounts).FirstOrDefault(i => found[i] != _balances[i], -1);
        return wrong < 0
            ? null
            : (_total == Expected ? "" : $"The total is {_total}, not {Expected}. ")
                + $"Account {wrong} holds {(found[wrong] is { } held ? $"{held}" : "no number")}, "
                + $"but the recorded transfers leave it with {_balances[wrong]}.";
    }

    private sealed class Entry(Transfer transfer)
    {
        public Transfer Transfer => transfer;

        /// <summary>Where each journal has it.</summary>
        public long?[] Places { get; } = new long?[2];

        public TransferOutcome? Outcome { get; set; }

        /// <summary>True once an audit has found it in both journals.</summary>
        public bool IsBooked { get; set; }

        /// <summary>What is wrong with it, once an audit has fenced it.</summary>
        public string? Problem => (Outcome, IsBooked) switch
        {
            (TransferOutcome.Acknowledged, false) => "An acknowledged transfer is missing",
            (TransferOutcome.Refused, true) => "A refused transfer took effect",
            (_, false) when Places is not [null, null] => "A transfer took effect although its condition was false",
            _ => null,
        };
    }
}
