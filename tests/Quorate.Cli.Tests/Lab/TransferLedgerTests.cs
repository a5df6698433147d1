using System.Text.Json.Nodes;
using Quorate.Lab.Transfers;
using Xunit;

namespace Quorate.Cli.Tests.Lab;

/// <summary>The check of the lab's transfers, with journals that the tests write.</summary>
public sealed class TransferLedgerTests
{
    private readonly TransferLedger _ledger;

    public TransferLedgerTests()
    {
        var opening = new Audit(10, 10);
        _ledger = new(opening);
        Append("transfer 3: of an earlier run");
        Append(opening.Text);
    }

    // The transfer moves 5 from account 0 to account 1.
    [Theory]
    [InlineData("Acknowledged", 1, 1, 95, 105, null)]
    [InlineData("Refused", 0, 0, 100, 100, null)]
    [InlineData("Unknown", 1, 1, 95, 105, null)]
    [InlineData("Unknown", 0, 0, 100, 100, null)]
    [InlineData("Acknowledged", 0, 0, 100, 100, "An acknowledged transfer is missing")]
    [InlineData("Refused", 1, 1, 95, 105, "A refused transfer took effect")]
    [InlineData("Acknowledged", 2, 1, 95, 105, "twice")]
    [InlineData("Acknowledged", 1, 2, 95, 105, "twice")]
    [InlineData("Unknown", 1, 0, 95, 105, "Only the topic has")]
    [InlineData("Unknown", 0, 1, 95, 105, "Only the queue has")]
    [InlineData("Unknown", 1, 1, 95, 100, "The total is 795, not 800. Account 1 holds 100")]
    [InlineData("Unknown", 1, 1, 100, 100, "Account 0 holds 100, but the recorded transfers leave it with 95.")]
    [InlineData("Unknown", 0, 0, 95, 105, "Account 0 holds 95")]
    public void A_transfer_must_be_everywhere_or_nowhere_as_its_outcome_says(
        string outcome, int records, int messages, long from, long to, string? violation)
    {
        Transfer transfer = Send(Enum.Parse<TransferOutcome>(outcome));
        for (int i = 0; i < records; i++) { _ledger.Read(Journal.Topic, transfer.Text); }
        for (int i = 0; i < messages; i++) { _ledger.Read(Journal.Queue, transfer.Text); }
        Assert.Equal(records < 2 && messages < 2 ? "none" : "violated", (string?)_ledger.ToJson()["kind"]);
        Append(Commit(from, to).Text);
        Assert.Equal(violation is null ? "legal" : "violated", (string?)_ledger.ToJson()["kind"]);
        Assert.Contains(violation ?? "", _ledger.Violation ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void A_transfer_whose_client_still_waits_may_commit_before_or_after_an_audit()
    {
        (Transfer early, Transfer late) = (_ledger.Begin(0, 1, 5)!, _ledger.Begin(0, 1, 7)!);
        Append(early.Text);
        Append(Commit(95, 105).Text);
        Append(late.Text);
        Assert.False(_ledger.IsSettled);
        _ledger.End(early, TransferOutcome.Unknown);
        _ledger.End(late, TransferOutcome.Acknowledged);
        Append(_ledger.BeginAudit()!.Text); // Its outcome is unknown.
        Append(Commit(88, 112).Text);
        JsonObject json = _ledger.ToJson();
        Assert.Equal(("legal", 2, 1), ((string?)json["kind"], (long)json["checked"]!, (long)json["unknownInAll"]!));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_fenced_transfer_must_not_appear_later(bool isForgotten)
    {
        Transfer transfer = Send(TransferOutcome.Unknown);
        Audit audit = Commit(100, 100);
        _ledger.Read(Journal.Topic, audit.Text);
        if (!isForgotten) { _ledger.Read(Journal.Topic, transfer.Text); }
        _ledger.Read(Journal.Queue, audit.Text);
        if (isForgotten) { _ledger.Read(Journal.Topic, transfer.Text); }
        Assert.Contains(transfer.Text, _ledger.Violation, StringComparison.Ordinal);
    }

    [Fact]
    public void A_lost_audit_is_a_violation()
    {
        Audit lost = Commit(100, 100);
        Append(Commit(100, 100).Text);
        Assert.Equal($"The topic lacks the acknowledged {lost.Text}.", _ledger.Violation);
    }

    [Fact]
    public void It_takes_no_transfer_beyond_its_limit_until_an_audit_has_checked_the_others()
    {
        for (int i = 0; i < TransferLedger.MaxUnchecked; i++) { Send(TransferOutcome.Unknown); }
        Assert.Null(_ledger.Begin(0, 1, 5));
        Append(Commit(100, 100).Text);
        Assert.True(_ledger.IsSettled);
        Assert.NotNull(_ledger.Begin(0, 1, 5));
    }

    private Transfer Send(TransferOutcome outcome)
    {
        Transfer transfer = _ledger.Begin(0, 1, 5)!;
        _ledger.End(transfer, outcome);
        return transfer;
    }

    private Audit Commit(long first, long second)
    {
        Audit audit = _ledger.BeginAudit()!;
        _ledger.EndAudit(audit, [first, second, 100, 100, 100, 100, 100, 100]);
        return audit;
    }

    private void Append(string text)
    {
        _ledger.Read(Journal.Topic, text);
        _ledger.Read(Journal.Queue, text);
    }
}
