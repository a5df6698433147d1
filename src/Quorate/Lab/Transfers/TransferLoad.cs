using System.Net;
using System.Text.Json.Nodes;
using Quorate.Checking.Live;
using Quorate.Lab.Load;
using Quorate.Lab.Processes;

namespace Quorate.Lab.Transfers;

/// <summary>
/// The load of transfers. One task opens the accounts, audits them every second, and deletes them once the clients
/// have stopped and every transfer is checked.
/// </summary>
internal sealed class TransferLoad : IWorkload
{
    private const int MaxAmount = 50;

    private static readonly TimeSpan AuditPause = TimeSpan.FromSeconds(1);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly CancellationTokenSource _stop = new();
    private readonly LoadStatistics _statistics = new();
    private readonly Lock _gate = new();
    private readonly LoadContext _context;
    private readonly TransferCalls _calls;
    private readonly TransferBank _bank;
    private readonly LoadClients _clients;
    private readonly Task _upkeep;
    private volatile TransferLedger? _ledger; // Of the latest run.
    private volatile JournalReader? _journals; // Null unless that run is open.
    private volatile string? _problem;
    private volatile bool _isOn;
    private bool _hasData;
    private bool _areJournalsRead;
    private int _auditor;

    private TransferLoad(LoadContext context)
    {
        _context = context;
        _calls = new(_http, context.Console, _stop.Token);
        _bank = new(_calls);
        _clients = new(context, SendNext);
        _upkeep = Task.Run(KeepUpAsync);
    }

    /// <summary>Its entry in the lab's table. The keyspace of the queue decides the outcome of each transfer.</summary>
    public static LoadType Load { get; } = new(
        "transfers", "Transfers", TransferBank.QueueKeyspace,
        "Transactions move money between Redis and DynamoDB and record that in a topic and a queue, "
        + "and the lab checks that they are atomic.",
        static context => new TransferLoad(context))
    {
        Usual = (3, 5),
    };

    /// <inheritdoc/>
    public string? Explanation => _ledger?.Violation;

    /// <inheritdoc/>
    public bool IsVerified => _clients.IsIdle && _journals is null;

    /// <inheritdoc/>
    public LiveChecker? History => null;

    // A killed or paused member is skipped only to save time. An isolated one fails, and is then left.
    private DevNode Auditor => _context.Members.Skip(_auditor).Concat(_context.Members)
        .FirstOrDefault(static one => one is { IsRunning: true, IsPaused: false }, _context.Members[0]);

    /// <inheritdoc/>
    public void Change(LoadSettings settings)
    {
        lock (_gate)
        {
            if (settings.IsOn && Explanation is not null) { (_ledger, _journals) = (null, null); }
            _isOn = settings.IsOn;
            _clients.Change(settings);
        }
    }

    /// <summary>Does nothing, because the ledger checks at each audit.</summary>
    public void Check()
    {
    }

    /// <summary>Does nothing, because each audit reads all accounts.</summary>
    public void ReadAgain()
    {
    }

    /// <inheritdoc/>
    public void AddTo(JsonObject scene, LoadSettings settings)
    {
        lock (_gate) { scene["load"] = _statistics.ToJson(settings, _context.Now()); }
        JsonObject counts = _ledger?.ToJson() ?? new() { ["kind"] = "none" };
        counts["on"] = settings.IsOn;
        scene["transfers"] = counts;
        if ((_upkeep.Exception?.InnerException?.Message ?? _problem) is { } problem)
        {
            (scene["load"]!["problem"], counts["problem"]) = (problem, problem);
        }

        if (_ledger?.ToVerdict() is { } verdict) { scene["verdict"] = verdict; }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _clients.Change(new());
        _stop.Cancel();
        SpinWait.SpinUntil(() => _upkeep.IsCompleted && _clients.IsIdle);
        using var late = new CancellationTokenSource(TimeSpan.FromSeconds(3));
        var calls = new TransferCalls(_http, _context.Console, late.Token);
        if (_hasData) { TryAsync(() => _bank.DeleteAsync(Auditor, calls)).GetAwaiter().GetResult(); }
        _stop.Dispose();
        _http.Dispose();
    }

    private void SendNext(LoadClient client, LoadSettings settings)
    {
        const int Accounts = TransferLedger.Accounts;
        int from = client.Random.Below(Accounts);
        int to = (from + 1 + (2 * client.Random.Below(Accounts / 2))) % Accounts;
        DevNode member = client.Choose(settings.TargetNode);
        TransferLedger? ledger;
        Transfer? transfer;
        long began = _context.Now();
        lock (_gate)
        {
            ledger = _journals is null || Explanation is not null ? null : _ledger;
            transfer = ledger?.Begin(from, to, 1 + client.Random.Below(MaxAmount));
            if (transfer is null) { return; }
            _statistics.RecordRequest(LoadKind.Write, began);
        }

        bool isRunning = member.IsRunning;
        TransferOutcome outcome = !isRunning ? TransferOutcome.Refused
            : client.MeetsBug(settings) ? TransferOutcome.Acknowledged
            : _bank.SendAsync(member, transfer).GetAwaiter().GetResult();
        ledger!.End(transfer, outcome);
        if (outcome == TransferOutcome.Unknown) { client.Avoid(member); }
        lock (_gate)
        {
            long now = _context.Now();
            LoadOutcome shown = outcome switch
            {
                TransferOutcome.Acknowledged => LoadOutcome.Ok,
                TransferOutcome.Refused => LoadOutcome.Refused,
                _ => LoadOutcome.Unknown,
            };
            _statistics.RecordCompletion(LoadKind.Write, member.Name, shown, began, now);

            // A member that refuses an overdraft is available.
            if (isRunning && outcome == TransferOutcome.Refused) { _statistics.RecordPause(now); }
        }
    }

    // The data stays after a violation, so that the user can inspect it.
    private async Task KeepUpAsync()
    {
        using var timer = new PeriodicTimer(AuditPause);
        using CancellationTokenRegistration end = _stop.Token.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync())
        {
            TransferLedger? ledger;
            JournalReader? journals;
            lock (_gate)
            {
                if (_clients.IsIdle)
                {
                    _statistics.RecordPause(_context.Now());
                    if (_ledger is { IsSettled: true, Violation: null }) { _journals = null; }
                }

                (ledger, journals) = (_ledger, _journals);
            }

            if (ledger?.Violation is not null) { continue; }
            if (journals is not null) { await TryAsync(() => AuditAsync(ledger!, journals)); }
            else if (_isOn) { await TryAsync(OpenAsync); }
            else if (_hasData && _context.IsHealed)
            {
                _hasData = !await TryAsync(() => _bank.DeleteAsync(Auditor, _calls));
            }
        }
    }

    private async Task OpenAsync()
    {
        _hasData = true;
        await _bank.CreateAsync(Auditor);
        (Audit opening, long offset) = await _bank.OpenAsync(Auditor);
        var ledger = new TransferLedger(opening);
        lock (_gate) { (_ledger, _journals, _areJournalsRead) = (ledger, new(_calls, ledger, offset), true); }
    }

    // No audit is sent while the journals cannot be read, because the marks would push unread messages out of them.
    private async Task AuditAsync(TransferLedger ledger, JournalReader journals)
    {
        if (!_areJournalsRead) { await journals.ReadAsync(); }
        _areJournalsRead = false;
        if (ledger.BeginAudit() is { } audit) { ledger.EndAudit(audit, await _bank.AuditAsync(Auditor, audit)); }
        await journals.ReadAsync();
        _areJournalsRead = true;
    }

    private async Task<bool> TryAsync(Func<Task> step)
    {
        try
        {
            await step();
            _problem = null;
            return true;
        }
        catch (HttpRequestException e)
        {
            _problem = e.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
                ? "The transfers need a cluster without authentication."
                : e.Message;
            _auditor = (_auditor + 1) % _context.Members.Length;
            return false;
        }
    }
}
