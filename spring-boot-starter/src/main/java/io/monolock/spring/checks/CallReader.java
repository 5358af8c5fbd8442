// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.Handle;
import org.springframework.asm.Label;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.asm.Type;

/**
 * Reads the calls of one method from its bytecode, and which of their arguments are the bean. It
 * tracks the bean through the operand stack and the local variables, in one pass. Where branches
 * join, a value is the bean only if all of them agree.
 */
final class CallReader extends MethodVisitor implements Opcodes {

  /**
   * A call, or the creation of a lambda or a method reference.
   *
   * @param signature the name, followed by the descriptor
   * @param beanSlots the local variables in which the called method receives the bean
   */
  record Call(String owner, String signature, boolean isVirtual, BitSet beanSlots) {}

  private record Frame(List<Boolean> stack, BitSet locals) {
    Frame copy() {
      return new Frame(new ArrayList<>(stack), (BitSet) locals.clone());
    }

    Frame join(Frame other) {
      for (int i = 0; i < Math.max(stack.size(), other.stack.size()); i++) {
        stack.set(i, Boolean.logicalAnd(stack.get(i), other.stack.get(i)));
      }
      locals.and(other.locals);
      return this;
    }
  }

  private final List<Call> calls = new ArrayList<>();
  private final Map<Label, Frame> jumps = new HashMap<>();
  private final Frame entry;
  private final Set<String> beanFields = new HashSet<>();
  private Frame frame;
  private boolean fallsThrough = true;

  private CallReader(BitSet beanSlots) {
    super(SpringAsmInfo.ASM_VERSION);
    this.entry = new Frame(List.of(), beanSlots);
    this.frame = entry.copy();
  }

  /**
   * Throws a RuntimeException if the bytecode has a form that one pass cannot follow.
   *
   * @param beanSlots empty for a method of an inner or anonymous class that has captured the bean
   */
  static List<Call> read(ClassReader classFile, String signature, BitSet beanSlots) {
    CallReader reader = new CallReader(beanSlots);
    if (beanSlots.isEmpty()) {
      String owner = classFile.getClassName(); // A Kotlin function reference has a receiver.
      reader.beanFields.addAll(List.of(owner + ".this$0", owner + ".receiver"));
    }
    classFile.accept(
        new ClassVisitor(SpringAsmInfo.ASM_VERSION) {
          @Override
          public @Nullable MethodVisitor visitMethod(
              int access,
              String name,
              String descriptor,
              @Nullable String generics,
              String @Nullable [] exceptions) {
            return signature.equals(name + descriptor) ? reader : null;
          }
        },
        ClassReader.SKIP_DEBUG | ClassReader.SKIP_FRAMES);
    return reader.calls;
  }

  /** Replaces the top slots of the stack, and returns which of them held the bean. */
  private BitSet replace(int popped, int pushed, boolean isBean) {
    BitSet beanSlots = new BitSet();
    for (int slot = popped - 1; slot >= 0; slot--) {
      beanSlots.set(slot, frame.stack.remove(frame.stack.size() - 1));
    }
    frame.stack.addAll(Collections.nCopies(pushed, isBean));
    return beanSlots;
  }

  private BitSet invoke(String descriptor, boolean hasReceiver) {
    int sizes = Type.getArgumentsAndReturnSizes(descriptor); // It always counts a receiver.
    return replace((sizes >> 2) - (hasReceiver ? 0 : 1), sizes & 3, false);
  }

  @Override
  public void visitMethodInsn(
      int opcode, String owner, String name, String descriptor, boolean isInterface) {
    boolean isVirtual = opcode == INVOKEVIRTUAL || opcode == INVOKEINTERFACE;
    BitSet beanSlots = invoke(descriptor, opcode != INVOKESTATIC);
    calls.add(new Call(owner, name + descriptor, isVirtual, beanSlots));
  }

  @Override
  public void visitInvokeDynamicInsn(
      String name, String descriptor, Handle bootstrap, Object... arguments) {
    BitSet captured = invoke(descriptor, false);
    if (bootstrap.getOwner().equals("java/lang/invoke/LambdaMetafactory")
        && arguments[1] instanceof Handle body
        && body.getTag() != H_NEWINVOKESPECIAL) {
      boolean isVirtual = body.getTag() == H_INVOKEVIRTUAL || body.getTag() == H_INVOKEINTERFACE;
      calls.add(new Call(body.getOwner(), body.getName() + body.getDesc(), isVirtual, captured));
    }
  }

  @Override
  public void visitVarInsn(int opcode, int slot) {
    int size = opcode == LLOAD || opcode == DLOAD || opcode == LSTORE || opcode == DSTORE ? 2 : 1;
    if (opcode <= ALOAD) {
      replace(0, size, frame.locals.get(slot));
    } else {
      frame.locals.set(slot, replace(size, 0, false).get(0));
    }
  }

  @Override
  public void visitFieldInsn(int opcode, String owner, String name, String descriptor) {
    int size = Type.getType(descriptor).getSize();
    int receiver = opcode == GETFIELD || opcode == PUTFIELD ? 1 : 0;
    String field = owner + "." + name;
    if (opcode == GETFIELD || opcode == GETSTATIC) {
      replace(receiver, size, beanFields.contains(field));
    } else if (replace(receiver + size, 0, false).get(receiver) && name.startsWith("L$")) {
      beanFields.add(field); // Kotlin keeps a variable in this field while the function suspends.
    } else {
      beanFields.remove(field);
    }
  }

  @Override
  public void visitInsn(int opcode) {
    List<Boolean> stack = frame.stack;
    if (opcode >= DUP && opcode <= DUP2_X2) {
      int start = stack.size() - (opcode < DUP2 ? 1 : 2);
      stack.addAll(start - (opcode - DUP) % 3, List.copyOf(stack.subList(start, stack.size())));
    } else if (opcode == SWAP) {
      Collections.swap(stack, stack.size() - 1, stack.size() - 2);
    } else if (opcode == ATHROW || (opcode >= IRETURN && opcode <= RETURN)) {
      fallsThrough = false;
    } else {
      int growth = growthOf(opcode);
      replace(Math.max(0, -growth), Math.max(0, growth), false);
    }
  }

  /** The net effect is enough here, because no result takes a slot that held the bean. */
  private static int growthOf(int opcode) {
    return switch (opcode) {
      case LCONST_0, LCONST_1, DCONST_0, DCONST_1 -> 2;
      case I2L, I2D, F2L, F2D -> 1;
      case NOP, LALOAD, DALOAD, ARRAYLENGTH, INEG, LNEG, FNEG, DNEG -> 0;
      case I2F, L2D, F2I, D2L, I2B, I2C, I2S -> 0;
      case LADD, DADD, LSUB, DSUB, LMUL, DMUL, LDIV, DDIV, LREM, DREM, LAND, LOR, LXOR, POP2 -> -2;
      case IASTORE, FASTORE, AASTORE, BASTORE, CASTORE, SASTORE, LCMP, DCMPL, DCMPG -> -3;
      case LASTORE, DASTORE -> -4;
      default -> opcode <= FCONST_2 ? 1 : -1;
    };
  }

  @Override
  public void visitIntInsn(int opcode, int operand) {
    replace(opcode == NEWARRAY ? 1 : 0, 1, false);
  }

  @Override
  public void visitLdcInsn(Object value) {
    replace(0, value instanceof Long || value instanceof Double ? 2 : 1, false);
  }

  @Override
  public void visitTypeInsn(int opcode, String type) {
    if (opcode != CHECKCAST) {
      replace(opcode == NEW ? 0 : 1, 1, false);
    }
  }

  @Override
  public void visitMultiANewArrayInsn(String descriptor, int dimensions) {
    replace(dimensions, 1, false);
  }

  @Override
  public void visitJumpInsn(int opcode, Label target) {
    replace(opcode == GOTO ? 0 : opcode >= IF_ICMPEQ && opcode <= IF_ACMPNE ? 2 : 1, 0, false);
    jumps.merge(target, frame.copy(), Frame::join);
    fallsThrough = opcode != GOTO;
  }

  @Override
  public void visitTableSwitchInsn(int min, int max, Label otherwise, Label... cases) {
    visitLookupSwitchInsn(otherwise, new int[0], cases);
  }

  @Override
  public void visitLookupSwitchInsn(Label otherwise, int[] keys, Label[] cases) {
    replace(1, 0, false);
    for (Label target : cases) {
      visitJumpInsn(GOTO, target);
    }
    visitJumpInsn(GOTO, otherwise);
  }

  @Override
  public void visitTryCatchBlock(Label start, Label end, Label handler, @Nullable String type) {
    jumps.put(handler, new Frame(List.of(false), entry.locals).copy());
  }

  @Override
  public void visitLabel(Label label) {
    Frame jumped = jumps.get(label);
    if (!fallsThrough) {
      frame = (jumped == null ? entry : jumped).copy();
    } else if (jumped != null) {
      frame = frame.join(jumped);
    }
    fallsThrough = true;
  }
}
