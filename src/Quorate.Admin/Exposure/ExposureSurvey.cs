using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using Quorate.Doors.Traces;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Admin;

/// <summary>One member's answer to the <see cref="ExposureQuestion"/>.</summary>
/// <param name="Name">The member's name.</param>
/// <param name="Report">Its answer; null if it gave none.</param>
/// <param name="IsTooOld">True if it responded, but its release does not know the question.</param>
internal sealed record SurveyedMember(string Name, MemberExposure? Report, bool IsTooOld = false);

/// <summary>Asks all members the <see cref="ExposureQuestion"/>. Any thread.</summary>
/// <param name="members">Returns all members, including this one.</param>
/// <param name="ask">Asks one member. It blocks for a limited time.</param>
[SuppressMessage("Design", "CA1001", Justification = "A SemaphoreSlim without a wait handle holds nothing.")]
internal sealed class ExposureSurvey(Func<IReadOnlyList<ReportedNode>> members, ReportAsk ask)
{
    // Each question blocks a thread, so the number of callers must not determine the number of threads.
    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>Asks all members at once, and returns when each has answered or timed out.</summary>
    public async Task<SurveyedMember[]> RunAsync(CancellationToken stop)
    {
        await _turn.WaitAsync(stop).ConfigureAwait(false);
        try
        {
            return await Task.WhenAll(members().Select(member => Task.Factory.StartNew(
                () => Ask(member), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)))
                .ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }

    private SurveyedMember Ask(ReportedNode member)
    {
        try
        {
            ReadOnlyMemory<byte> answer = ask(member, ExposureQuestion.Bytes);
            MemberExposure? report = ExposureQuestion.ReadAnswer(answer.Span);
            bool isAnother = member.Address is { Node.Value: > 0 } address && report?.Id != address.Node.Value;
            return new(member.Name, isAnother ? null : report, IsTooOld: answer.IsEmpty);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return new(member.Name, Report: null);
        }
    }
}
