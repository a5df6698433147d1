using System.Net;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Quorate.Lab.Processes;

namespace Quorate.Lab.Transfers;

/// <summary>One run of transfers: a client for each member, and an audit every second.</summary>
/// <param name="members">All members, running or not.</param>
/// <param name="calls">Reaches them.</param>
/// <param name="stop">Ends the run at once.</param>
internal sealed class TransferRun(DevNode[] members, TransferCalls calls, CancellationToken stop)
{
    private const int MaxAmount = 50;
    private const int MaxPauseMilliseconds = 400;

    private static readonly TimeSpan AuditPause = TimeSpan.FromSeconds(1);

    private readonly TransferBank _bank = new(calls);
    private volatile TransferLedger? _ledger;
    private volatile string? _problem;
    private volatile bool _isOn = true;
    private int _auditor;

    /// <summary>True while its clients begin transfers.</summary>
    public bool IsOn => _isOn && _ledger?.Violation is null;

    // A killed or paused member is skipped only to save time. An isolated one fails, and is then left.
    private DevNode Auditor => members.Skip(_auditor).Concat(members)
        .FirstOrDefault(static one => one is { IsRunning: true, IsPaused: false }, members[0]);

    /// <summary>Stops the clients. The audits go on until every transfer is checked.</summary>
    public void Finish() => _isOn = false;

    /// <summary>The field <c>transfers</c> of the scene.</summary>
    public JsonObject ToJson()
    {
        JsonObject json = _ledger?.ToJson() ?? new() { ["kind"] = "none" };
        json["on"] = IsOn;
        if (_problem is { } problem) { json["problem"] = problem; }
        return json;
    }

    /// <summary>Runs until all is checked after <see cref="Finish"/>, or until a violation.</summary>
    public async Task RunAsync()
    {
        try
        {
            JournalReader? journals = null;
            while (IsOn && !await TryAsync(async () => journals = await OpenAsync()))
            {
                await Task.Delay(AuditPause, stop);
            }

            if (journals is null) { return; }
            Task clients = Task.WhenAll(members.Select(member => SendAsync(member, _ledger!)));
            Task audits = AuditAsync(_ledger!, journals, clients);
            await Task.WhenAny(clients, audits);
            Finish();
            await Task.WhenAll(clients, audits);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Another run begins, or dev exits.
        }
    }

    private async Task<JournalReader> OpenAsync()
    {
        await _bank.CreateAsync(Auditor);
        (Audit opening, long offset) = await _bank.OpenAsync(Auditor);
        _ledger = new(opening);
        return new(calls, _ledger, offset);
    }

    private async Task SendAsync(DevNode member, TransferLedger ledger)
    {
        const int Accounts = TransferLedger.Accounts;
        for (; IsOn; await Task.Delay(Draw(MaxPauseMilliseconds), stop))
        {
            int from = Draw(Accounts);
            int to = (from + 1 + (2 * Draw(Accounts / 2))) % Accounts;
            if (member.IsRunning && ledger.Begin(from, to, 1 + Draw(MaxAmount)) is { } transfer)
            {
                ledger.End(transfer, await _bank.SendAsync(member, transfer));
            }
        }

        static int Draw(int limit) => RandomNumberGenerator.GetInt32(limit);
    }

    // No audit is sent while the journals cannot be read, because the marks would push unread messages out of them.
    private async Task AuditAsync(TransferLedger ledger, JournalReader journals, Task clients)
    {
        bool isRead = true;
        while (ledger.Violation is null && !(clients.IsCompleted && ledger.IsSettled))
        {
            await Task.Delay(AuditPause, stop);
            await TryAsync(async () =>
            {
                if (!isRead) { await journals.ReadAsync(); }
                isRead = false;
                if (ledger.BeginAudit() is { } audit)
                {
                    ledger.EndAudit(audit, await _bank.AuditAsync(Auditor, audit));
                }

                await journals.ReadAsync();
                isRead = true;
            });
        }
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
            _problem = e.Message;
            _auditor = (_auditor + 1) % members.Length;
            if (_ledger is not null || e.StatusCode is not (HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden))
            {
                return false;
            }

            _problem = "The transfers need a cluster without authentication.";
            Finish();
            return false;
        }
    }
}
